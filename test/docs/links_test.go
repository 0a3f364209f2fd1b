package docs

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	link       = regexp.MustCompile(`\]\(([^)\s"]+)\)`) // a quote marks code, such as NewTopic[Order]("orders")
	notInLinks = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// Each link between documents leads to a file that is there, and to a heading of it.
func TestLinksBetweenDocuments(t *testing.T) {
	root := os.DirFS("../..")
	checked := 0
	documents := []string{
		"*.md", "docs/*.md", "docs/*/*.md", "*/README.md", "clients/PROTOCOL.md", "examples/*/README.md", "internal/proof/history/README.md",
	}
	for _, pattern := range documents {
		files, err := fs.Glob(root, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := fs.ReadFile(root, file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range link.FindAllStringSubmatch(string(text), -1) {
				name, heading, _ := strings.Cut(m[1], "#")
				if strings.Contains(name, ":") { // a URL
					continue
				}
				checked++
				to := file
				if name != "" {
					to = path.Join(path.Dir(file), name)
				}
				if _, err := fs.Stat(root, to); err != nil {
					t.Errorf("%s links to %s: %v", file, m[1], err)
				} else if heading != "" && !headings(t, root, to)[heading] {
					t.Errorf("%s links to %s, which has no such heading", file, m[1])
				}
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d links were looked at", checked)
	}
}

// A path in code, such as one that the program prints, begins at the repository's root.
var pathInCode = regexp.MustCompile(`(?:^|[^\w/.-])(?:\.\./)*(docs/[\w/-]+\.(?:md|png))(?:#([\w-]+))?`)

// Each page that a program, a comment or a settings file names is there, with its heading.
func TestLinksInCode(t *testing.T) {
	root := os.DirFS("../..")
	checked := 0
	err := fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch name := path.Base(file); {
		// Released migrations and what the released versions recorded never change.
		case name == "migrations", file == "test/compat", file == "bin", name == "node_modules", name[0] == '_', name[0] == '.' && file != "." && file != ".ci":
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		case err != nil || !entry.Type().IsRegular() || path.Ext(file) == ".md":
			return err
		}
		text, err := fs.ReadFile(root, file)
		if err != nil || !bytes.Contains(text, []byte("docs/")) || bytes.IndexByte(text, 0) >= 0 {
			return err
		}
		for _, m := range pathInCode.FindAllStringSubmatch(string(text), -1) {
			checked++
			if _, err := fs.Stat(root, m[1]); err != nil {
				t.Errorf("%s names %s: %v", file, m[1], err)
			} else if m[2] != "" && !headings(t, root, m[1])[m[2]] {
				t.Errorf("%s names %s#%s, which is no heading", file, m[1], m[2])
			}
		}
		return nil
	})
	if err != nil || checked < 20 {
		t.Errorf("%d links were looked at, %v", checked, err)
	}
}

// The index leads to every page.
func TestIndexHasEveryPage(t *testing.T) {
	index := textOf(t, "../../docs/README.md")
	pages, err := fs.Glob(os.DirFS("../../docs"), "*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatal(pages, err)
	}
	for _, page := range pages {
		// Released binaries print the path of design/worker.md, which only points to the protocol.
		if page != "design/worker.md" && !strings.Contains(index, "]("+page+")") {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}

// headings of a document, as links name them.
func headings(t *testing.T, root fs.FS, file string) map[string]bool {
	t.Helper()
	text, err := fs.ReadFile(root, file)
	if err != nil {
		t.Fatal(err)
	}
	found, code := map[string]bool{}, false
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "```") {
			code = !code
		}
		if title := strings.TrimLeft(line, "#"); !code && title != line {
			title = notInLinks.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			found[strings.ReplaceAll(title, " ", "-")] = true
		}
	}
	return found
}

// Released binaries print these paths, so they must stay, if only as a link to the page's new location.
func TestPathsOfReleasedBinaries(t *testing.T) {
	for _, page := range strings.Fields(`adopt brokers dead-letters kubernetes postgresql prove pubsub streaming
		brokers/kafka brokers/nats brokers/pubsub brokers/rabbitmq design/worker guide/adopt guide/start operate/dashboard operate/deploy
		operate/logins operate/mysql operate/postgresql operate/sqlite reference/mysql-sql reference/prove`) {
		if _, err := os.Stat("../../docs/" + page + ".md"); err != nil {
			t.Error(err)
		}
	}
}
