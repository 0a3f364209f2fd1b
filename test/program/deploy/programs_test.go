package deploy

import (
	"errors"
	"os/exec"
	"testing"

	"github.com/postrider/postrider/test/internal/tools"
)

// program returns the path of a program from conda-forge. Without micromamba it takes the one on the
// PATH, or skips the test.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := tools.FromCondaForge(t.Context(), name)
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip(err)
	}
	must(t, err)
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
