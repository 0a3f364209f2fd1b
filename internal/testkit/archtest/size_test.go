package archtest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// heavyPackages each add a megabyte or more to an application's binary.
var heavyPackages = map[string]string{
	"text/template": "it makes the linker keep all exported methods; use store/internal/sqltemplate",
}

func TestHandlersLinkNoHeavyPackage(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", Module+"/pgrelay").Output()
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
