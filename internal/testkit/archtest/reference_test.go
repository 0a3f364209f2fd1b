package archtest

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// forUsers matches the packages whose reference must show their use. A new store or broker counts.
var forUsers = regexp.MustCompile(`^(outbox|inbox|relay|pgrelay|outboxtest|(store|broker|inbox)/[^/]+)$`)

func TestReferenceShowsTheUse(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	packages = slices.DeleteFunc(packages, func(p Package) bool { return !forUsers.MatchString(p.Path) })
	if len(packages) < 20 {
		t.Fatalf("only %d packages were found", len(packages))
	}
	for _, p := range packages {
		reference := readReference(t, p.Path)
		if !strings.HasPrefix(reference.Doc, "Package "+reference.Name+" ") {
			t.Errorf("%s has no package comment", p.Path)
		}
		if !slices.ContainsFunc(reference.Parser().Parse(reference.Doc).Content, func(b comment.Block) bool {
			code, ok := b.(*comment.Code)
			return ok && strings.Contains(code.Text, reference.Name+".")
		}) {
			t.Errorf("the package comment of %s has no code that uses the package", p.Path)
		}
		if !hasExample(reference) {
			t.Errorf("%s has no example of the package, a function or a type", p.Path)
		}
	}
}

// readReference reads a package as go doc does.
func readReference(t *testing.T, folder string) *doc.Package {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(top, folder, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	set, files := token.NewFileSet(), make([]*ast.File, len(names))
	for i, name := range names {
		if files[i], err = parser.ParseFile(set, name, nil, parser.ParseComments); err != nil {
			t.Fatal(err)
		}
	}
	reference, err := doc.NewFromFiles(set, files, Module+"/"+folder)
	if err != nil {
		t.Fatal(err)
	}
	return reference
}

func hasExample(p *doc.Package) bool {
	some := func(funcs []*doc.Func) bool {
		return slices.ContainsFunc(funcs, func(f *doc.Func) bool { return len(f.Examples) > 0 })
	}
	return len(p.Examples) > 0 || some(p.Funcs) ||
		slices.ContainsFunc(p.Types, func(t *doc.Type) bool { return len(t.Examples) > 0 || some(t.Funcs) })
}

// Users copy the examples, and cannot import an internal package.
func TestExamplesImportOnlyPublicPackages(t *testing.T) {
	var examples []string
	for _, pattern := range []string{"", "*", "store/*", "broker/*", "inbox/*"} {
		found, _ := filepath.Glob(filepath.Join(top, pattern, "example*_test.go"))
		examples = append(examples, found...)
	}
	if len(examples) < 15 {
		t.Fatalf("only %d examples were found", len(examples))
	}
	for _, name := range examples {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, imported := range file.Imports {
			if strings.Contains(imported.Path.Value, "/internal/") {
				t.Errorf("%s imports %s", name, imported.Path.Value)
			}
		}
	}
}
