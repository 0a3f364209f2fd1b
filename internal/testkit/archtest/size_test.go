package archtest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// heavyPackages must stay out of the root package, because they add much to an application's binary.
var heavyPackages = map[string]string{
	"text/template": "it makes the linker keep all exported methods; use store/internal/sqltemplate",
	"net/http":      "its initialization links the HTTP client; keep what needs it in another package",
}

func TestHandlersLinkNoHeavyPackage(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", Module).Output()
	if err != nil {
		t.Fatal(err)
	}
	linked := strings.Fields(string(out))
	for path, reason := range heavyPackages {
		if slices.Contains(linked, path) {
			t.Errorf("a program with one handler links %s: %s", path, reason)
		}
	}
}
