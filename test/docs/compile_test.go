package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// compiledFiles have the pieces of Go that the pages show.
var compiledFiles = []string{
	"../../examples/*/*.go", "../../*/example*_test.go", "testdata/snippets/*.go", "testdata/operate/*.go",
	"capture_handler_test.go", "error_tracker_test.go", "../program/mysql/token_recipe_test.go",
}

// Each block of Go is a whole file that compiles, or a piece of one of compiledFiles.
func TestGoCompiles(t *testing.T) {
	var compiled string
	for _, pattern := range compiledFiles {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			compiled += words(textOf(t, file))
		}
	}
	vet := []string{"go", "vet", "./testdata/snippets", "./testdata/operate"}
	for _, b := range blocksIn(t, "go") {
		switch {
		case namedFile.MatchString(b.text) && (repository+b.page == goPage || repository+b.page == goRecipesPage): // TestTheGoPageRuns builds these files together
		case strings.HasPrefix(b.text, "package "):
			dir, err := os.MkdirTemp(".", "_page_") // ./... passes it over
			if err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(dir)
			saveIn(t, dir, "page.go", b.text)
			vet = append(vet, "./"+dir)
		case b.page == "README.md": // see TestReadmeQuotesTheQuickStarts
		case !strings.Contains(compiled, words(b.text)):
			t.Errorf("%s: neither an example nor testdata has this code:\n%s", b.page, b.text)
		}
	}
	runIn(t, ".", nil, vet...)
}
