package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The constructs that can hide a contract.
const (
	lookup    = "looks for an optional interface: add a method to the store's contract, or a field in relay/publisher_capabilities.go"
	anonymous = "asks for an anonymous interface: name it in internal/contract"
)

// resolvers are the packages that must not ask a store what it can do.
var resolvers = []string{"relay", "internal/admin", "dashboard", "internal/admin/erasure"}

// assertions are the only types that these packages assert outside relay/publisher_capabilities.go. No store has them.
var assertions = map[string][]string{
	"dashboard": {"overview.Fleet", "*Dashboard", "download", "figure[T]", "T", "[]any", "[]consumerDelay", "func(time.Time) string"},
}

func TestNoHiddenContracts(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, p := range packages {
		if withinAny(p.Path, "bench", "examples", "test") {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(top, p.Path, "*.go"))
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			name := p.Path + "/" + filepath.Base(path)
			permitted := map[string]bool{
				lookup:    !slices.Contains(resolvers, p.Path) || name == "relay/publisher_capabilities.go",
				anonymous: name == "internal/transport/wrap/wrap.go", // Unwrap
			}
			for _, construct := range constructs(t, path, nil, assertions[p.Path]...) {
				if found++; !permitted[construct] {
					t.Errorf("%s %s", name, construct)
				}
			}
		}
	}
	if found == 0 {
		t.Error("the tree was not read")
	}
}

func TestPlantedContracts(t *testing.T) {
	for code, want := range map[string][]string{
		`wrap.As[Sharer](s)`:               {lookup},
		`wrap.RunOf(p)`:                    {lookup},
		`func() { switch s.(type) {} }`:    {lookup},
		`s.(Sharer)`:                       {lookup},
		`s.(interface{ Reset() })`:         {lookup, anonymous},
		`wrap.As[interface{ Reset() }](s)`: {anonymous, lookup},
		`errors.As(err, &target)`:          nil,
	} {
		if got := constructs(t, "x.go", "package x\nvar _ = "+code); !slices.Equal(got, want) {
			t.Errorf("%s: found %q, want %q", code, got, want)
		}
	}
}

// constructs returns each use of one of the constructs in a file, apart from assertions of harmless types.
func constructs(t *testing.T, path string, source any, harmless ...string) (found []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		var asked ast.Expr
		switch node := node.(type) {
		case *ast.TypeAssertExpr:
			asked = node.Type // nil in a type switch
			if asked == nil || !slices.Contains(harmless, types.ExprString(asked)) {
				found = append(found, lookup)
			}
		case *ast.IndexExpr:
			asked = node.Index
		case *ast.SelectorExpr:
			switch lastName(node.X) + "." + node.Sel.Name {
			case "wrap.As", "wrap.RunOf":
				found = append(found, lookup)
			}
		}
		if _, ok := asked.(*ast.InterfaceType); ok {
			found = append(found, anonymous)
		}
	}
	return found
}
