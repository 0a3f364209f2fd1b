package compat

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// dropped has the names of the latest release's manual that are gone. The changelog has a step for each.
var dropped = map[string]bool{}

var (
	namedFile     = regexp.MustCompile(`^// \w+\.go\npackage main`)
	goBlock       = regexp.MustCompile("(?s)```go\n(.*?)```")
	qualifiedName = regexp.MustCompile(`\b([a-z]+)\.([A-Z]\w*)`)
)

// Each name of ours that the latest release's manual shows, in code or in text, is still public.
func TestNamesOfTheReleasedManual(t *testing.T) {
	t.Parallel()
	source := programs.ReleasedSource(t, latest)
	folders := map[string]string{"postrider": "."} // by the package's name
	for _, pattern := range []string{"*", "store/*", "broker/*", "inbox/*"} {
		files, _ := filepath.Glob(filepath.Join(source, pattern, "*.go"))
		for _, file := range files {
			folder, _ := filepath.Rel(source, filepath.Dir(file))
			folders[path.Base(folder)] = folder
		}
	}
	checked := map[string]bool{}
	for _, m := range qualifiedName.FindAllStringSubmatch(manualOf(t, source), -1) {
		folder, ours := folders[m[1]]
		if !ours || checked[m[0]] || dropped[m[0]] || !declares(t, filepath.Join(source, folder), m[2]) { // a variable may have a package's name
			continue
		}
		checked[m[0]] = true
		if !declares(t, filepath.Join("../..", folder), m[2]) {
			t.Errorf("the manual of %s shows %s, which is gone", latest, m[0])
		}
	}
	if len(checked) < 80 {
		t.Errorf("only %d names were checked", len(checked))
	}
}

// asFile makes a file of a block that has only declarations.
func asFile(block string) string {
	file := "package piece\n\n"
	for name, imported := range map[string]string{
		"context": "context", "json": "encoding/json", "sentry": "github.com/getsentry/sentry-go",
		"pgx": "github.com/jackc/pgx/v5", "pgxpool": "github.com/jackc/pgx/v5/pgxpool",
		"postrider": "github.com/postrider/postrider", "outbox": "github.com/postrider/postrider/outbox",
		"inbox": "github.com/postrider/postrider/inbox",
	} {
		if strings.Contains(block, name+".") {
			file += fmt.Sprintf("import %q\n", imported)
		}
	}
	return file + block
}

// The Go examples of the latest release's manual compile in an application, which cannot import internal packages.
// test/docs compiles the pieces that today's manual still has.
func TestExamplesOfTheReleasedManual(t *testing.T) {
	t.Parallel()
	source, app := programs.ReleasedSource(t, latest), t.TempDir()
	compiled := words(manualOf(t, "../.."))
	for _, folder := range []string{"test/docs/testdata/snippets", "test/docs/testdata/operate", "examples/consume", "examples/enqueue", "examples/handlers"} {
		if err := os.CopyFS(filepath.Join(app, path.Base(folder)), os.DirFS(filepath.Join(source, folder))); err != nil {
			t.Fatal(err)
		}
		compiled += words(readAll(t, filepath.Join(source, folder, "*.go")))
	}
	firstProgram := goBlock.FindStringSubmatch(readAll(t, filepath.Join(source, "docs/guide/go.md")))[1]
	for i, m := range goBlock.FindAllStringSubmatch(manualOf(t, source), -1) {
		block, folder := m[1], filepath.Join(app, fmt.Sprint("block", i))
		switch {
		case strings.HasPrefix(block, "package "):
			writeFile(t, folder, "block.go", block)
		case strings.Contains(compiled, words(block)):
		case namedFile.MatchString(block): // a further file of the first program
			writeFile(t, folder, "main.go", firstProgram)
			writeFile(t, folder, "block.go", block)
		default:
			writeFile(t, folder, "block.go", asFile(block))
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, app, "go.mod", "module example.com/shop\n\ngo 1.27.0\n")
	for _, args := range [][]string{{"work", "init", ".", root, root + "/clients/go", root + "/test"}, {"vet", "./..."}} {
		command := exec.CommandContext(t.Context(), "go", args...)
		command.Dir = app
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("go %s: %v\n%s", args[0], err, out)
		}
	}
}

// manualOf returns the pages for users in a checkout.
func manualOf(t *testing.T, checkout string) (text string) {
	for _, pattern := range []string{"README.md", "docs/README.md", "docs/guide/*.md", "docs/brokers/*.md", "docs/operate/*.md", "docs/reference/*.md"} {
		text += readAll(t, filepath.Join(checkout, pattern))
	}
	return text
}

// declares reports whether the package in a folder has a name at its top level.
func declares(t *testing.T, folder, name string) bool {
	files, _ := filepath.Glob(filepath.Join(folder, "*.go"))
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			if slices.ContainsFunc(namesOf(declaration), func(n *ast.Ident) bool { return n.Name == name }) {
				return true
			}
		}
	}
	return false
}

// namesOf returns the names that a declaration adds to its package.
func namesOf(declaration ast.Decl) (names []*ast.Ident) {
	if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil {
		return []*ast.Ident{f.Name}
	}
	if group, ok := declaration.(*ast.GenDecl); ok {
		for _, spec := range group.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name)
			case *ast.ValueSpec:
				names = append(names, spec.Names...)
			}
		}
	}
	return names
}

// readAll returns the text of all files that match a pattern.
func readAll(t *testing.T, pattern string) (all string) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all += string(text)
	}
	return all
}

func writeFile(t *testing.T, folder, name, text string) {
	if err := errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func words(text string) string { return strings.Join(strings.Fields(text), " ") }
