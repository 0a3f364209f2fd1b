// Package docs tries what the documents show.
package docs

import (
	"context"
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// guide returns the pages that a user reads first: the README, the guide, the brokers and the demo.
func guide(t *testing.T) []string {
	t.Helper()
	pages, err := filepath.Glob("../../docs/[gb]*/*.md")
	if err != nil || len(pages) < 10 {
		t.Fatal(pages, err)
	}
	return append(pages, "../../README.md", "../../examples/orders/README.md")
}

// blocks are the code blocks of one language on those pages.
func blocks(t *testing.T, language string) (all []string) {
	t.Helper()
	for _, page := range guide(t) {
		if strings.Contains(textOf(t, page), "```"+language+"\n") {
			all = append(all, blocksOf(t, page, language)...)
		}
	}
	if len(all) == 0 {
		t.Fatalf("the guide shows no %s", language)
	}
	return all
}

// blocksOf returns the blocks of a page. With a heading it returns only those of that section.
func blocksOf(t *testing.T, file, language string, heading ...string) []string {
	t.Helper()
	text := textOf(t, file)
	if len(heading) > 0 {
		_, text, _ = strings.Cut(text, "\n## "+heading[0]+"\n")
		text, _, _ = strings.Cut(text, "\n## ")
	}
	var all []string
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	if len(all) == 0 {
		t.Fatalf("%s shows no %s", file, language)
	}
	return all
}

func textOf(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each block of Go is a whole file that compiles, or a piece of an example or of testdata/snippets.
func TestGoInTheGuideCompiles(t *testing.T) {
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	var compiled string
	for _, pattern := range []string{"../../examples/*/*.go", "../../*/example*_test.go", "testdata/snippets/*.go", "capture_handler_test.go", "../../docs/guide/go-sql.md"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			compiled += words(textOf(t, file))
		}
	}
	packages := []string{"./testdata/snippets"}
	quickStart := blocksOf(t, "../../README.md", "go")[0]
	for _, source := range blocks(t, "go") {
		if namedFile.MatchString(source) || source == quickStart {
			continue // TestTheGoPageRuns builds the files together, and the README quotes one of them
		}
		if !strings.HasPrefix(source, "package ") {
			if !strings.Contains(compiled, words(source)) {
				t.Errorf("neither an example nor testdata/snippets has this code:\n%s", source)
			}
			continue
		}
		dir, err := os.MkdirTemp(".", "_page_") // ./... passes it over
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		if err := os.WriteFile(filepath.Join(dir, "page.go"), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, "./"+dir)
	}
	if out, err := osexec.CommandContext(t.Context(), "go", append([]string{"vet"}, packages...)...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestSQLInTheGuideRuns(t *testing.T) {
	pool := connect(t, pgtest.Database(t))
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	for _, sql := range blocks(t, "sql") {
		if !strings.Contains(sql, "postrider_outbox") { // the tests of mysqlstore run that on MySQL
			exec(t, pool, sql)
		}
	}
}

func connect(t *testing.T, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func exec(t *testing.T, pool *pgxpool.Pool, sql string) {
	t.Helper()
	if _, err := pool.Exec(context.WithoutCancel(t.Context()), sql); err != nil {
		t.Errorf("%v in\n%s", err, sql)
	}
}

// Every flag that the guide's commands use exists.
func TestCommandsInTheGuideExist(t *testing.T) {
	seen, help := 0, map[string]string{}
	for _, script := range blocks(t, "sh") {
		for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
			line, _, _ = strings.Cut(line, " #")
			line, _, _ = strings.Cut(line, " | ")
			words := strings.Fields(strings.TrimSuffix(strings.TrimSpace(line), "&"))
			if len(words) < 2 || words[0] != "postrider" && words[0] != "orders" {
				continue
			}
			seen++
			command := []string{words[1]}
			if len(words) > 2 && !strings.HasPrefix(words[2], "-") {
				command = append(command, words[2])
			}
			name := words[0] + " " + strings.Join(command, " ")
			if help[name] == "" {
				out, err := osexec.CommandContext(t.Context(), programs.Path(words[0]), append(command, "--help")...).CombinedOutput()
				if err != nil {
					t.Errorf("%s: %v\n%s", strings.TrimSpace(line), err, out)
					continue
				}
				help[name] = string(out)
			}
			for _, word := range words {
				if strings.HasPrefix(word, "--") && !regexp.MustCompile(regexp.QuoteMeta(word)+`[=\s]`).MatchString(help[name]) {
					t.Errorf("%s: there is no flag %s in\n%s", strings.TrimSpace(line), word, help[name])
				}
			}
		}
	}
	if seen < 30 {
		t.Errorf("only %d commands were looked at", seen)
	}
}

// The settings files of the guide are valid.
func TestSettingsInTheGuideLoad(t *testing.T) {
	for _, file := range blocks(t, "yaml") {
		_, err := config.Load(config.Input{Environ: []string{"POSTRIDER_DB=sqlite:shop.db"}, ReadFile: func(string) ([]byte, error) { return []byte(file), nil }})
		if err != nil {
			t.Errorf("%v in\n%s", err, file)
		}
	}
}

// The README's examples are excerpts of the quick starts, which test/clients runs.
func TestReadmeQuotesTheQuickStarts(t *testing.T) {
	for language, page := range map[string]string{"go": "go.md", "js": "node.md", "python": "python.md"} {
		tested := strings.Join(strings.Fields(textOf(t, "../../docs/guide/"+page)), " ")
		for excerpt := range strings.SplitSeq(blocksOf(t, "../../README.md", language)[0], "\n\n") {
			if !strings.Contains(tested, strings.Join(strings.Fields(excerpt), " ")) {
				t.Errorf("%s lacks the README's code:\n%s", page, excerpt)
			}
		}
	}
}

func TestTheRecipeDeduplicatesAnEnqueue(t *testing.T) {
	pool := connect(t, pgtest.Database(t))
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	recipe := blocksOf(t, "../../docs/guide/enqueue.md", "sql", "The message")[0]
	for _, want := range []int64{1, 0} {
		result, err := pool.Exec(t.Context(), recipe)
		if err != nil || result.RowsAffected() != want {
			t.Errorf("enqueued %d messages, want %d: %v", result.RowsAffected(), want, err)
		}
	}
}
