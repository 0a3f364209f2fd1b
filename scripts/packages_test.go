//go:build unix

// Package scripts tests the scripts that run the tests.
package scripts

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Both tiers run the packages that largest_first lists. Tests in any other folder would never run.
func TestEveryFolderWithTestsIsListed(t *testing.T) {
	testsize.Slow(t)
	list := exec.CommandContext(t.Context(), "bash", "-c", "source scripts/go-env.sh; largest_first -find work")
	list.Dir, list.Stderr = "..", os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(out))
	err = fs.WalkDir(os.DirFS(".."), ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (file == "bin" || d.Name() == "testdata" || d.Name() == "node_modules" || file != "." && strings.ContainsAny(d.Name()[:1], "._")):
			return fs.SkipDir
		case strings.HasSuffix(file, "_test.go") && !slices.Contains(listed, "github.com/postrider/postrider/"+path.Dir(file)):
			t.Errorf("%s is in no package that the tiers run", file)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
