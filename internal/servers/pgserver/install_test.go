//go:build linux || darwin

package pgserver

import (
	"strings"
	"testing"
)

// Without the server programs, the error says what to install, and how tests can use
// another server.
func TestNotInstalled(t *testing.T) {
	folders, may := searched, mayInstall
	searched, mayInstall = nil, false
	t.Cleanup(func() { searched, mayInstall = folders, may })
	t.Setenv("PATH", t.TempDir())
	t.Setenv(EnvVersion, "")

	s, err := StartForTests(deadline(t))
	if err == nil {
		t.Fatal("a server started", s.Close())
	}
	for _, says := range []string{"apt-get install postgresql", "set POSTRIDER_TEST_POSTGRES"} {
		if !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q is not in one line: %v", says, err)
		}
	}
}
