package doctor

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/program/internal/display"
)

var update = flag.Bool("update", false, "rewrite "+goldenFile)

const (
	goldenFile  = "testdata/findings.golden"
	goldenWidth = 120
)

// The golden file has everything that status and doctor report, so that it can be read together.
func TestGoldenFile(t *testing.T) {
	got := statusCases(t) + doctorCases(t, goldenWidth)
	if *update {
		if err := os.WriteFile(goldenFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("the output differs from %s. Run this test with -update, and read the changes with git diff", goldenFile)
	}
}

// statusCases renders the example findings. Their names would explain them, so they get numbers.
func statusCases(t *testing.T) string {
	var out strings.Builder
	out.WriteString("======== postrider status ========\n")
	c := load(t, "database: "+postgresURL)
	var seen []string
	for _, e := range findings.Examples() {
		var lines []string
		for _, p := range adminview.Problems(&e.Status, e.Status.Findings(0), e.Groups) {
			lines = append(lines, display.Problem(c, p)...)
		}
		text := strings.Join(lines, "\n")
		if text == "" || slices.Contains(seen, text) {
			t.Errorf("the example %q shows nothing new", e.Name)
		}
		seen = append(seen, text)
		fmt.Fprintf(&out, "\n---- status %d\n%s\n", len(seen), text)
	}
	return out.String()
}

// doctorCases renders one whole report. Of all other examples it renders the results that are new.
func doctorCases(t *testing.T, width int) string {
	var out strings.Builder
	out.WriteString("\n======== postrider doctor ========\n")
	number, seen := 0, map[string]bool{}
	ifNew := func(result Result) []string {
		key := result.Level + result.Text + strings.Join(result.Mend, "\n")
		if seen[key] {
			return nil
		}
		seen[key] = true
		return result.Lines(width)
	}
	show := func(setup string, lines []string) {
		number++
		if len(lines) == 0 {
			t.Errorf("example %d (%s) shows nothing new", number, setup)
		}
		fmt.Fprintf(&out, "\n---- doctor %d: %s\n%s\n", number, setup, strings.Join(lines, "\n"))
	}
	for _, s := range healthySetups {
		report := s.facts(t).report(findings.Now)
		var lines []string
		for _, result := range report.Results {
			lines = append(lines, ifNew(result)...)
		}
		if number == 0 {
			lines = report.Lines(width)
		}
		show(s.title, lines)
	}
	for _, e := range examples() {
		f := e.setup.facts(t)
		e.change(f)
		var lines []string
		for _, result := range f.report(findings.Now).Results {
			if result.Name == e.check {
				lines = append(lines, ifNew(result)...)
			}
		}
		show(e.setup.title, lines)
	}
	for _, b := range budgetExamples() {
		show("one server of a fleet", b.Check().ServerLines(width))
	}
	return out.String()
}

func TestHealthySetupsHaveNothingAlarming(t *testing.T) {
	alarming := regexp.MustCompile(`(?i)\b(refus|fail|cannot|lack|error|lost)`)
	for _, s := range healthySetups {
		for _, f := range s.facts(t).report(findings.Now).Results {
			if f.Level != levelOK || alarming.MatchString(f.Text) {
				t.Errorf("%s: %+v", s.title, f)
			}
		}
	}
}

// Each phrase in the checks' source appears in an example. That covers every result and every step.
func TestEveryResultHasAnExample(t *testing.T) {
	shown := doctorCases(t, 0)
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	verb := regexp.MustCompile(`%(\[\d\])?[a-z]`)
	phrases := 0
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, "facts.go") || name == "doctor.go" {
			continue
		}
		positions := token.NewFileSet()
		ast.Inspect(parse(t, positions, name), func(n ast.Node) bool {
			if f, ok := n.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "ask") {
				return false // it has queries
			}
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Value[0] != '"' {
				return true // raw strings are queries and patterns
			}
			text, _ := strconv.Unquote(literal.Value)
			for _, phrase := range verb.Split(text, -1) {
				if len(strings.Fields(phrase)) < 3 {
					continue
				}
				phrases++
				// Flags and semicolons are inserted before a comment.
				for part := range strings.SplitSeq(phrase, "    ") {
					if !strings.Contains(shown, strings.TrimSpace(part)) {
						t.Errorf("%s: no example shows %q", positions.Position(literal.Pos()), part)
					}
				}
			}
			return true
		})
	}
	if phrases < len(checks) {
		t.Errorf("found only %d phrases in the source", phrases)
	}
}

func TestEveryKindOfFindingHasAnExample(t *testing.T) {
	shown := map[string]bool{}
	for _, e := range findings.Examples() {
		for _, f := range e.Status.Findings(0) {
			shown[string(f.Kind)] = true
		}
	}
	declaration := regexp.MustCompile(`\b(?:[Kk]ind\w+ +(?:admin\.)?Kind =|Finding\{Kind:) "(\w+)"`)
	kinds := 0
	for _, pattern := range []string{"internal/admin/*.go", "internal/admin/*/*.go", "internal/postgres/*.go", "store/*/*.go"} {
		files, err := filepath.Glob("../../../" + pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			source, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for _, kind := range declaration.FindAllSubmatch(source, -1) {
				kinds++
				if !shown[string(kind[1])] {
					t.Errorf("%s: the kind %q has no example in internal/testkit/findings", name, kind[1])
				}
			}
		}
	}
	if kinds < len(shown) {
		t.Errorf("found %d kinds in the source, but the examples have %d", kinds, len(shown))
	}
}

func parse(t *testing.T, positions *token.FileSet, name string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}
