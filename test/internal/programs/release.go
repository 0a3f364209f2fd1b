package programs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// Release returns the version of this checkout's packages, such as 1.2.3. `postrider worker` serves no other.
func Release(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if text, err := os.ReadFile(filepath.Join(dir, "clients", "node", "package.json")); err == nil {
			var manifest struct{ Version string }
			if err := json.Unmarshal(text, &manifest); err != nil {
				t.Fatal(err)
			}
			return manifest.Version
		}
	}
	t.Fatal("clients/node is not above the test's folder", err)
	return ""
}
