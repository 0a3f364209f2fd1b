package simulation

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// citation is a comment line that quotes a section of the guarantees page.
	citation = regexp.MustCompile(`(?m)^(?:Guarantee (\d+)|(Limits)): "(.+)"\.$`)
	// excuseName matches the functions of the checker that must have one.
	excuseName = regexp.MustCompile(`^may[A-Z]|Times$`)
	markup     = regexp.MustCompile("\\]\\([^)]*\\)|[\\[*`]")
)

// guarantees returns the plain text of each section, by the first word of its heading.
func guarantees(t *testing.T) map[string]string {
	page, err := os.ReadFile("../../../docs/reference/guarantees.md")
	must(t, err)
	sections := map[string]string{}
	for section := range strings.SplitSeq(markup.ReplaceAllString(string(page), ""), "\n## ") {
		words := strings.Fields(section)
		sections[strings.TrimSuffix(words[0], ".")] = strings.Join(words, " ")
	}
	return sections
}

func TestEachExcuseQuotesTheGuarantees(t *testing.T) {
	sections := guarantees(t)
	names, err := filepath.Glob("*.go")
	must(t, err)
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		must(t, err)
		for _, comment := range file.Comments {
			for _, found := range citation.FindAllStringSubmatch(comment.Text(), -1) {
				if !strings.Contains(sections[found[1]+found[2]], found[3]) {
					t.Errorf("%s quotes what the page does not say: %s", name, found[0])
				}
			}
		}
		if !strings.HasPrefix(name, "check_") {
			continue
		}
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if ok && excuseName.MatchString(f.Name.Name) && !citation.MatchString(f.Doc.Text()) {
				t.Errorf("%s: %s must quote the sentence of the guarantees page that allows it", name, f.Name)
			}
		}
	}
}
