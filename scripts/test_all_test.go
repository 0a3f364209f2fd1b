//go:build unix

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// failingMakefile replaces the work of the parts. The call that begins with the part in $FAILS fails.
const failingMakefile = `
test-all: ; @scripts/test-all.sh $(PARTS)
check: ; @scripts/test.sh check
test: ; @scripts/test.sh $(PARTS)
tools build: ; @:
`

const failingTestScript = `#!/bin/sh
echo "($*)" >>ran
[ "$1" != "$FAILS" ] && echo "1 passed, 0 failed, 0 skipped"
`

// runCI runs .ci/run in a tree whose parts do nothing. It returns the parts that ran, those of one queue in
// parentheses, and the standard output.
func runCI(t *testing.T, fails string, parts ...string) (ran, out string, err error) {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"Makefile": failingMakefile, "scripts/test.sh": failingTestScript}
	for _, name := range []string{".ci/run", "scripts/test-all.sh", "scripts/parts.sh", "scripts/go-env.sh"} {
		files[name] = readFile(t, "../"+name)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{".ci/run"}, parts...)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "FAILS="+fails, "MAKEFLAGS=")
	stdout, err := cmd.Output()
	return strings.Join(strings.Fields(readFile(t, filepath.Join(dir, "ran"))), " "), string(stdout), err
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The test is not parallel: starting a new file could fail with "text file busy" while another test forks.
func TestPartsShareOneQueueAfterCheckHasPassed(t *testing.T) {
	const all = "(check) (core brokers faults program clients)"
	for _, c := range []struct{ parts, fails, ran, summary, last string }{
		{"", "", all, `check .* ok\ntests .* ok`, "2 passed, 0 failed, 0 skipped"},
		{"", "check", "(check)", `check .* FAILED\ntests .* not run`, "0 passed, 1 failed, 0 skipped"},
		{"", "core", all, `check .* ok\ntests .* FAILED`, "1 passed, 1 failed, 0 skipped"},
		{"faults check core", "", "(check) (faults core)", `tests .* ok`, "2 passed, 0 failed, 0 skipped"},
		{"check", "", "(check)", `^check .* ok\ntotal`, "1 passed, 0 failed, 0 skipped"},
		{"brokers", "", "(brokers)", `^tests .* ok\ntotal`, "1 passed, 0 failed, 0 skipped"},
	} {
		ran, out, err := runCI(t, c.fails, strings.Fields(c.parts)...)
		if ran != c.ran || (err == nil) != (c.fails == "") {
			t.Errorf("%+v: %q ran, and the result is %v", c, ran, err)
		}
		_, summary, _ := strings.Cut(out, "== summary\n")
		if !regexp.MustCompile(c.summary).MatchString(summary) || !strings.HasSuffix(summary, "\n"+c.last+"\n") {
			t.Errorf("%+v: the summary is\n%s", c, summary)
		}
	}
}

// The go command passes if a pattern matches no test, so a renamed test would leave `make check` unnoticed.
func TestCheckRunsTheTestsOfLinks(t *testing.T) {
	commands := strings.Join(withParts(t, "MAKEFLAGS= make --dry-run check"), " ")
	found := regexp.MustCompile(`\./test/docs -run '([^']+)'`).FindStringSubmatch(commands)
	if found == nil {
		t.Fatalf("make check runs no test of the manual: %s", commands)
	}
	selected := regexp.MustCompile(found[1])
	source := readFile(t, "../test/docs/links_test.go") + readFile(t, "../test/docs/index_test.go")
	tests := regexp.MustCompile(`(?m)^func (Test\w+)`).FindAllStringSubmatch(source, -1)
	if len(tests) == 0 || slices.ContainsFunc(tests, func(m []string) bool { return !selected.MatchString(m[1]) }) {
		t.Errorf("%s does not select all of %q", selected, tests)
	}
}
