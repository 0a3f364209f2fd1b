//go:build unix

// Package scripts tests the scripts that run the tests.
package scripts

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// withParts returns the words that a command prints, after bash has read parts.sh.
func withParts(t *testing.T, command string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", "source scripts/parts.sh; "+command)
	cmd.Dir, cmd.Stderr = "..", os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

// A part that a workflow does not list would never run there.
func TestWorkflowsRunEveryPart(t *testing.T) {
	parts := withParts(t, `echo "${parts[@]}"`)
	soaked := slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "check" })
	for file, want := range map[string][]string{"ci.yml": parts, "nightly.yml": soaked} {
		text, err := os.ReadFile("../.github/workflows/" + file)
		if err != nil {
			t.Fatal(err)
		}
		if matrix := "part: [" + strings.Join(want, ", ") + "]"; !strings.Contains(string(text), matrix) {
			t.Errorf("%s does not have %q", file, matrix)
		}
	}
}

// Tests in a package that no part lists would never run.
func TestEveryPackageWithTestsIsInAPart(t *testing.T) {
	testsize.Slow(t)
	listed := withParts(t, `packages_of "${parts[@]}" | sed 's|^\.|github.com/postrider/postrider|'`)
	known := withParts(t, `go list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' work`)
	if len(known) == 0 {
		t.Fatal("the go command lists no package with tests")
	}
	for _, name := range known {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is in no part", name)
		}
	}
}

// These tests leave the race detector. A quick test, or one with only a slow subtest, must not be among them.
func TestSlowTestsAreThoseThatSaySoForAllTheirSubtests(t *testing.T) {
	dir := t.TempDir()
	const source = `package a
func TestQuick(t *testing.T) {}
func TestSlow(t *testing.T) {
	t.Parallel()
	testsize.Slow(t)
}
func TestPartlySlow(t *testing.T) {
	t.Run("large", func(t *testing.T) {
		testsize.Slow(t)
	})
}
func startServer(t *testing.T) {
	testsize.Slow(t)
}
func TestSlowToo(t *testing.T) {
	testsize.Slow(t)
}
`
	if err := os.WriteFile(dir+"/a_test.go", []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := withParts(t, "slow_tests '"+dir+"'"); !slices.Equal(got, []string{"^(TestSlow|TestSlowToo)$"}) {
		t.Errorf("the pattern is %q", got)
	}
}

// The tests build released commits, and by default GitHub checks out only the last one.
func TestWorkflowsFetchTheHistoryForTheParts(t *testing.T) {
	for _, file := range []string{"ci.yml", "nightly.yml"} {
		// Each job begins with a checkout.
		for _, job := range strings.Split(readFile(t, "../.github/workflows/"+file), "uses: actions/checkout")[1:] {
			runsParts := strings.Contains(job, "run: .ci/run") || strings.Contains(job, "run: make soak")
			if runsParts && !strings.Contains(job, "fetch-depth: 0") {
				t.Errorf("a job of %s lacks fetch-depth: 0:\n%s", file, job)
			}
		}
	}
}
