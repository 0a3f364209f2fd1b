package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

const module = "example.com/shop"

// line is one event of a made-up run.
func line(action, pkg, name, output string) string {
	s := `{"Action":"` + action + `","Package":"` + module + pkg + `"`
	if name != "" {
		s += `,"Test":"` + name + `"`
	}
	if output != "" {
		s += `,"Output":"` + output + `\n"`
	}
	return s + "}\n"
}

func passing() string {
	return line("start", "/a", "", "") + line("run", "/a", "TestOne", "") +
		line("output", "/a", "TestOne", "=== RUN TestOne") + line("pass", "/a", "TestOne", "") + line("pass", "/a", "", "")
}

func skipping(name string) string { return skippingBecause(name, "no engine here") }

func skippingBecause(name, reason string) string {
	return line("start", "/b", "", "") + line("run", "/b", name, "") +
		line("output", "/b", name, "    b_test.go:7: "+reason) + line("skip", "/b", name, "") + line("pass", "/b", "", "")
}

func costing(pkg, seconds string) string {
	return line("start", pkg, "", "") + line("output", pkg, "", "testqueue: "+seconds+" CPU seconds") + line("pass", pkg, "", "")
}

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		in   string
		lax  bool // not in CI
		code int
		last string
		has  string
	}{
		"all pass": {
			in: passing(), code: 0, last: "1 passed, 0 failed, 0 skipped", has: "ok   example.com/shop/a",
		},
		"a failure shows its output": {
			in: passing() + line("run", "/a", "TestTwo", "") + line("output", "/a", "TestTwo", "got 1, want 2") +
				line("fail", "/a", "TestTwo", "") + line("fail", "/a", "", ""),
			code: 1, last: "1 passed, 1 failed, 0 skipped", has: "got 1, want 2",
		},
		"a skip fails the run": {
			in:   passing() + skipping("TestContainer"),
			code: 1, last: "1 passed, 1 failed, 0 skipped", has: "FAILED: example.com/shop/b TestContainer was skipped: no engine here",
		},
		"outside CI a skip is only printed": {
			in: passing() + skipping("TestContainer"), lax: true,
			code: 0, last: "1 passed, 0 failed, 1 skipped", has: "skipped 1: no engine here",
		},
		"a test may be left to make matrix": {
			in:   passing() + skippingBecause("TestOnMySQL", testsize.MatrixOnly),
			code: 0, last: "1 passed, 0 failed, 1 skipped", has: "skipped 1: " + testsize.MatrixOnly,
		},
		"a test may be left to make soak": {
			in:   passing() + skippingBecause("TestLongLoad", testsize.SoakOnly),
			code: 0, last: "1 passed, 0 failed, 1 skipped", has: "skipped 1: " + testsize.SoakOnly,
		},
		"a package has its CPU time": {
			in:   passing() + costing("/c", "41.2"),
			code: 0, last: "1 passed, 0 failed, 0 skipped", has: "ok   example.com/shop/c 0.0s, CPU 41.2s\n",
		},
		"the summary sorts the packages by CPU time": {
			in:   passing() + costing("/c", "2.0") + costing("/d", "41.2"),
			code: 0, has: "servers: 43s\n    41s example.com/shop/d\n     2s example.com/shop/c\n",
		},
		"a package that does not build fails the run": {
			in: passing() + `{"ImportPath":"example.com/shop/c","Action":"build-output","Output":"c.go:1:1: oops\n"}` + "\n" +
				`{"ImportPath":"example.com/shop/c","Action":"build-fail"}` + "\n",
			code: 1, last: "1 passed, 1 failed, 0 skipped", has: "c.go:1:1: oops",
		},
		"a package that panics fails, and so does what it cut off": {
			in: passing() + line("start", "/d", "", "") + line("run", "/d", "TestPanics", "") +
				line("output", "/d", "TestPanics", "panic: boom") + line("fail", "/d", "", ""),
			code: 1, last: "1 passed, 2 failed, 0 skipped", has: "panic: boom",
		},
		"no test at all fails the run": {
			in: line("start", "/a", "", "") + line("skip", "/a", "", ""), code: 1, last: "0 passed, 0 failed, 0 skipped",
		},
		"an empty input fails the run": {code: 1, last: "0 passed, 0 failed, 0 skipped"},
		"what the go command says is passed on": {
			in: "go: updates to go.mod needed\n" + passing(), code: 0,
			last: "1 passed, 0 failed, 0 skipped", has: "go: updates to go.mod needed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out)
			r.strict = !c.lax
			code, _ := r.run(strings.NewReader(c.in))
			if code != c.code {
				t.Errorf("exit code %d, want %d; printed:\n%s", code, c.code, &out)
			}
			if c.last != "" && !strings.HasSuffix(out.String(), "\n"+c.last+"\n") && out.String() != c.last+"\n" {
				t.Errorf("the last line is not %q:\n%s", c.last, &out)
			}
			if !strings.Contains(out.String(), c.has) {
				t.Errorf("%q is not in:\n%s", c.has, &out)
			}
		})
	}
}

// The race detector runs some tests of a package, while another go command runs the others.
func TestTwoInputsShareAPackage(t *testing.T) {
	crashes := line("start", "/a", "", "") + line("output", "/a", "", "testqueue: 2.0 CPU seconds") + line("fail", "/a", "", "")
	fails := line("start", "/a", "", "") + line("run", "/a", "TestTwo", "") + line("fail", "/a", "TestTwo", "") +
		line("output", "/a", "", "testqueue: 3.0 CPU seconds") + line("fail", "/a", "", "")
	var out strings.Builder
	if code, _ := newReport(&out).run(strings.NewReader(fails), strings.NewReader(crashes), strings.NewReader(passing())); code != 1 {
		t.Errorf("exit code %d", code)
	}
	for _, want := range []string{"     5s example.com/shop/a\n", "/a failed outside its tests", "\n1 passed, 2 failed, 0 skipped\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
}

// The events are those that the go command of today prints.
func TestReadsTheRealThing(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module example.com/shop\n\ngo 1.26\n",
		"a/a_test.go": `package a
import "testing"
func TestPasses(t *testing.T) {}
func TestSkips(t *testing.T)  { t.Skip("not here") }
func TestFails(t *testing.T)  { t.Run("sub", func(t *testing.T) { t.Error("wrong") }) }
`,
		"b/b_test.go": "package b\nfunc oops( {\n",
		"c/c_test.go": "package c\nimport \"testing\"\nfunc TestPanics(t *testing.T) { panic(\"boom\") }\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("go", "test", "-json", "./...")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=-mod=mod "+os.Getenv("GOFLAGS")) // or the standard library is compiled again
	stdout, err := cmd.Output()
	if err == nil {
		t.Fatal("the made-up tests passed")
	}
	var out strings.Builder
	r := newReport(&out)
	r.strict = true
	code, err := r.run(strings.NewReader(string(stdout)))
	if code != 1 || err != nil {
		t.Errorf("exit code %d, error %v", code, err)
	}
	for _, want := range []string{
		"--- FAIL: example.com/shop/a TestFails/sub", "wrong",
		"FAILED: example.com/shop/a TestSkips was skipped: not here",
		"FAILED: example.com/shop/c TestPanics", "panic: boom",
		"FAILED: example.com/shop/b",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
}

// Two runs at a time make one report.
func TestReadsSideBySide(t *testing.T) {
	var out strings.Builder
	code, err := newReport(&out).run(strings.NewReader(passing()), strings.NewReader(skipping("TestTwo")))
	if code != 0 || err != nil || !strings.HasSuffix(out.String(), "1 passed, 0 failed, 1 skipped\n") {
		t.Errorf("exit code %d, error %v, printed:\n%s", code, err, &out)
	}
}

func TestSkipsAreCountedByReason(t *testing.T) {
	var out strings.Builder
	r := newReport(&out)
	seed := line("output", "/b", "TestTwo", "    b_test.go:5: seed 7")
	code, err := r.run(strings.NewReader(passing() + skipping("TestOne") + seed + skipping("TestTwo")))
	if code != 0 || err != nil || !strings.HasSuffix(out.String(), "\nskipped 2: no engine here\n1 passed, 0 failed, 2 skipped\n") {
		t.Errorf("exit code %d, %v:\n%s", code, err, &out)
	}
}
