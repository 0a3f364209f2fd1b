package docs

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// A path has at least two parts. Placeholders, such as NAME, end a match in the middle of a part.
var pathInText = regexp.MustCompile("[ `(]([a-z]+(?:/[a-z0-9_.*-]+)+)[ `),\n]")

// Each file and folder that ARCHITECTURE.md or the recipes name from the repository's root is there.
func TestPathsOfTheArchitecture(t *testing.T) {
	root := os.DirFS("../..")
	checked := 0
	for _, m := range pathInText.FindAllStringSubmatch(textOf(t, "../../ARCHITECTURE.md")+textOf(t, "../../docs/design/recipes.md"), -1) {
		top, _, _ := strings.Cut(m[1], "/")
		if _, err := fs.Stat(root, top); err != nil { // such as net/http
			continue
		}
		checked++
		if found, _ := fs.Glob(root, m[1]); len(found) == 0 {
			t.Errorf("ARCHITECTURE.md or a recipe names %s, which does not exist", m[1])
		}
	}
	if checked < 100 {
		t.Errorf("only %d paths were looked at", checked)
	}
}
