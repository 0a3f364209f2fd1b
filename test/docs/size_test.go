package docs

import (
	"path/filepath"
	"strings"
	"testing"
)

// Words are counted as by `wc -w`, with code and tables.
func TestTheManualStaysShort(t *testing.T) {
	const limit = 52_000
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatal(pages, err)
	}
	words := 0
	for _, page := range append(pages, "../../docs/README.md") {
		if text := textOf(t, page); !strings.HasPrefix(text, "<!-- Code generated") {
			words += len(strings.Fields(text))
		}
	}
	if words > limit {
		t.Errorf("the written pages have %d words, want at most %d: remove facts that another page states", words, limit)
	}
}
