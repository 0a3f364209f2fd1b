package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
)

// codeBlocks returns a guide's code blocks in one language.
func codeBlocks(t *testing.T, page, language string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/guide/" + page)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, block[1])
	}
	return blocks
}

// installedProject returns a project with the built package, its tests, and the guides' examples.
// An example's first line names its file.
func installedProject(t *testing.T) string {
	t.Helper()
	dir := emptyProject(t)
	shell(t, dir, `npm install "$PACKED"; cp "$TESTS"/*.{js,ts,cts,prisma} .; mkdir migrations`, "PACKED="+npm.Packed(t), "TESTS="+absolute(t, client+"/test"))
	for _, page := range []string{"node.md", "node-orms.md", "node-recipes.md", "node-testing.md"} {
		for _, example := range codeBlocks(t, page, "[jt]s") {
			if err := os.WriteFile(filepath.Join(dir, strings.Fields(example)[1]), []byte(example), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

// binaryOnPath returns a PATH variable that finds the built binary.
func binaryOnPath() string {
	return fmt.Sprintf("PATH=%s%c%s", filepath.Dir(programs.Path(programs.Postrider)), os.PathListSeparator, os.Getenv("PATH"))
}

// A project outside the checkout gets an order and its invoice, with only the bundled binary.
func TestTheGuideForNode(t *testing.T) {
	scripts := codeBlocks(t, "node.md", "sh")
	if name := strings.TrimSuffix(filepath.Base(npm.Packed(t)), ".tgz"); !strings.Contains(scripts[0], "/"+name) {
		t.Errorf("the guide does not install %s", name)
	}
	excerpt := codeBlocks(t, "../../clients/node/README.md", "js")[0]
	if !strings.Contains(codeBlocks(t, "node.md", "js")[0], excerpt) {
		t.Errorf("the guide's first program lacks the code of the package's README:\n%s", excerpt)
	}
	dir := installedProject(t)
	env := []string{"DATABASE_URL=" + pgtest.Database(t)}
	shell(t, dir, `mkdir node_modules/postrider/vendor; ln -s "$BINARY" node_modules/postrider/vendor/postrider`,
		"BINARY="+programs.Path(programs.Postrider))
	shell(t, dir, scripts[1], env...)
	app := programs.Start(t, programs.Environment(t, env...), "/bin/sh", "-c", `cd "$0" && exec node app.mjs`, dir)
	programs.Eventually(t, "the order and its invoice", nil, func() error {
		got := shell(t, dir, `psql "$DATABASE_URL" -XAtc 'TABLE orders UNION ALL TABLE invoices'`, env...)
		return programs.Unless(got == "4711|4999\n4711|4999\n", "the orders and invoices are %q", got)
	})
	if out := shell(t, dir, scripts[2], env...); !strings.Contains(out, "4711") || !strings.Contains(out, "billing") {
		t.Errorf("the commands printed:\n%s", out)
	}
	if out := shell(t, dir, `POSTRIDER_DB="$DATABASE_URL" npx --offline --no postrider status`, env...); !strings.Contains(out, "billing") {
		t.Errorf("status does not show the route:\n%s", out)
	}
	if code := app.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

// It runs twice, so that the second run must delete what the first has committed.
func TestTheGuidesTestOfCodeThatCommits(t *testing.T) {
	shell(t, installedProject(t), `psql "$TEST_DATABASE_URL" -Xc 'CREATE TABLE invoices (order_id text, cents int); CREATE TABLE sales (cents int)'
		node --test-reporter=spec request.test.mjs
		node --test-reporter=spec request.test.mjs
		[ "$(psql "$TEST_DATABASE_URL" -XAtc 'SELECT count(*) FROM postrider.log_0')" = 1 ]`,
		"TEST_DATABASE_URL="+pgtemplate.Migrated(t, pgstore.Options{Shards: 1}))
}

// An application with its own server and signal listener serves the worker's probes, and lets a running call finish.
func TestTheServerOfTheGuideForNode(t *testing.T) {
	db := emptyDatabase(t)
	probes := "127.0.0.1:" + freePort(t)
	app := webApp{dir: installedProject(t), db: db, env: []string{"DATABASE_URL=" + db.Config().ConnString(), binaryOnPath()}}
	shell(t, app.dir, `POSTRIDER_DB="$DATABASE_URL" postrider migrate up`, app.env...)
	shell(t, app.dir, `sed -i "s/127.0.0.1:9090/$PROBES/; s/listen(3000,/listen(process.env.PORT,/" server.mjs`, "PROBES="+probes)
	app.exec(t, `CREATE TABLE invoices (order_id text, cents int); CREATE TABLE sales (cents int)`)

	server := app.start(t, "exec node server.mjs")
	server.expect(t, "/", "200 ok")
	for _, path := range []string{"/readyz", "/metrics"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+probes+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		programs.Eventually(t, path+" responds with 200", nil, func() error {
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			return programs.Unless(response.StatusCode == http.StatusOK, "the status is %d", response.StatusCode)
		})
	}

	unlock := app.lock(t, "invoices")
	app.exec(t, `SELECT postrider.enqueue_message('orders', jsonb_build_object('id', 'running', 'cents', 1), key => 'running')`)
	app.await(t, `SELECT FROM pg_locks WHERE relation = 'invoices'::regclass AND NOT granted
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
	server.End(syscall.SIGTERM)
	programs.Eventually(t, "the server closes", nil, func() error { return programs.Unless(!server.listens(), "it still listens") })
	unlock()
	if code := server.Code(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	app.await(t, `SELECT FROM invoices WHERE order_id = 'running'`)
}
