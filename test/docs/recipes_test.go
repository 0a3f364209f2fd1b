package docs

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/tools"
)

func TestTheJavaRecipesRun(t *testing.T) {
	for _, program := range []string{"javac", "mvn"} {
		if _, err := osexec.LookPath(program); err != nil {
			t.Skip("this needs JDK 25 and Maven")
		}
	}
	jars, err := tools.Spring(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	classPath := dir + string(os.PathListSeparator) + filepath.Join(jars, "*")
	// With these options Java starts sooner.
	compile := []string{"javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-cp", classPath, "-d", dir, "testdata/recipes/Main.java"}
	for _, source := range blocksOf(t, "../../docs/guide/java.md", "java") {
		compile = append(compile, saveIn(t, dir, regexp.MustCompile(`(?m)^public (?:final )?class (\w+)`).FindStringSubmatch(source)[1]+".java", source))
	}
	runIn(t, ".", nil, compile...)
	created, raced := []string{"order.created"}, []string{"order.deleted", "order.created"}
	tryRecipe(t, map[string][]string{"jdbc": created, "spring": created, "jdbc race": raced, "spring race": raced, "": {""}}, func(db, payload string) {
		c, err := pgx.ParseConfig(db)
		if err != nil {
			t.Fatal(err)
		}
		jdbc := fmt.Sprintf("jdbc:postgresql://%s:%d/%s?%s", c.Host, c.Port, c.Database, url.Values{"user": {c.User}, "password": {c.Password}}.Encode())
		runIn(t, ".", []string{"DATABASE_URL=" + jdbc}, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "Main", payload)
	})
}

func TestTheGoRecipeRuns(t *testing.T) {
	dir := t.TempDir()
	command := []string{"go", "run", "-ldflags=-s", saveIn(t, dir, "main.go", textOf(t, "testdata/recipes/main.go"))}
	for i, source := range blocksOf(t, "../../docs/guide/go-sql.md", "go") {
		command = append(command, saveIn(t, dir, fmt.Sprintf("page%d.go", i), strings.Replace(source, "package shop", "package main", 1)))
	}
	tryRecipe(t, map[string][]string{"go": {"order.created"}}, func(db, payload string) {
		runIn(t, ".", []string{"DATABASE_URL=" + db}, append(command, payload)...)
	})
}

// tryRecipe runs a program that enqueues the payload in a file, and makes one invoice. A relay must
// then send exactly the messages with these keys and types, in each key's order.
func tryRecipe(t *testing.T, types map[string][]string, run func(db, payload string)) {
	const payload = `{"b": "C:\\101 ä 😀 ' ?",  "a":1.0}`
	db := pgtest.Database(t)
	pool := connect(t, db)
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `CREATE TABLE orders (id text PRIMARY KEY); CREATE TABLE invoices (order_id text NOT NULL)`)
	run(db, saveIn(t, t.TempDir(), "payload", payload))

	relay := programs.Start(t, programs.Environment(t, "POSTRIDER_DB="+db), programs.Postrider, "relay", "--http", "off", "--to", "stdout:")
	var lines []string
	count := len(slices.Concat(slices.Collect(maps.Values(types))...))
	programs.Eventually(t, "the relay prints them", nil, func() error {
		lines = regexp.MustCompile(`\{"id":.*\n`).FindAllString(relay.Output.String(), -1)
		return programs.Unless(len(lines) >= count, "%q", lines)
	})
	relay.Stop()
	var invoices string
	var stored int
	err := pool.QueryRow(t.Context(), `SELECT (SELECT string_agg(order_id, ' ') FROM invoices), count(*) FROM postrider.messages`).Scan(&invoices, &stored)
	if err != nil || invoices != "once" || stored != count {
		t.Errorf("invoices %q and %d messages, want once and %d: %v", invoices, stored, count, err)
	}
	sent := map[string][]string{}
	for _, line := range lines {
		var m struct {
			Topic, Key, Type string
			ContentType      string `json:"content_type"`
			Payload          string `json:"payload_text"`
		}
		if err := json.Unmarshal([]byte(line), &m); err != nil || m.Topic != "orders" || m.ContentType != "application/json" || m.Payload != payload {
			t.Errorf("the relay sent %s, %v", line, err)
		}
		sent[m.Key] = append(sent[m.Key], m.Type)
	}
	if !maps.EqualFunc(sent, types, slices.Equal) {
		t.Errorf("the relay sent %q, want %q", sent, types)
	}
}

// After each `go get` of a store, the code below it builds in an empty module. test/clients/go installs the client.
func TestGoGetIsEnough(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	runIn(t, root, []string{"GOWORK=off"}, "go", "mod", "graph") // puts each go.mod into the module cache
	whole := blocksOf(t, goRecipesPage, "go", "Raw messages")[0]
	imports, _, _ := strings.Cut(whole, "\n)\n")
	seen := 0
	for _, page := range pages(t) {
		for _, m := range regexp.MustCompile("(?s)`(go get github[^`]+/store/[^`]+)`.*?```go\n(.*?)```").FindAllStringSubmatch(textOf(t, repository+page), -1) {
			seen++
			if !strings.HasPrefix(m[2], "package ") {
				m[2] = imports + "\n)\n" + m[2]
			}
			dir, offline := t.TempDir(), []string{"GOWORK=off", "GOPROXY=off", "GOSUMDB=off"}
			saveIn(t, dir, "shop.go", m[2])
			runIn(t, dir, offline, "go", "mod", "init", "example.com/shop")
			runIn(t, dir, offline, "go", "mod", "edit", "-replace", "github.com/postrider/postrider="+root)
			runIn(t, dir, offline, strings.Fields(m[1])...)
			runIn(t, dir, offline, "go", "build", ".")
		}
	}
	if seen == 0 {
		t.Error("no command was tried")
	}
}

func saveIn(t *testing.T, dir, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func runIn(t *testing.T, dir string, env []string, words ...string) {
	t.Helper()
	command := osexec.CommandContext(t.Context(), words[0], words[1:]...)
	command.Dir = dir
	command.Env = append(command.Environ(), env...)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", words, err, out)
	}
}
