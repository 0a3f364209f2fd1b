package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
)

const waitsForLock = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'`

// webApp is a project with the guide's files, and its database.
type webApp struct {
	dir string
	env []string
	db  *pgxpool.Pool
}

// newWebApp installs a folder of testdata and the package with its binary, and writes the examples of a page.
func newWebApp(t *testing.T, testdata, page string, env ...string) webApp {
	url := pgtest.Database(t)
	db, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	app := webApp{dir: npm.Install(t, "testdata/"+testdata), env: append(env, "DATABASE_URL="+url), db: db}
	shell(t, app.dir, `mkdir -p vendor/slim; cp "$PACKED" vendor/slim/postrider-slim.tgz
		python3 "$SCRIPT" bundle --level=0 vendor "$PLATFORM" "$BINARY"; npm install --ignore-scripts ./vendor/*.tgz`,
		"PACKED="+npm.Packed(t), "SCRIPT="+absolute(t, "../../../scripts/packages.py"),
		"PLATFORM="+runtime.GOOS+"/"+runtime.GOARCH, "BINARY="+programs.Path(programs.Postrider))
	for _, example := range codeBlocks(t, page, "ts") {
		app.write(t, strings.Fields(example)[1], example)
	}
	return app
}

func (a webApp) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(a.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// await waits until the query returns a row.
func (a webApp) await(t *testing.T, query string) {
	t.Helper()
	programs.Eventually(t, query, nil, func() error { return a.db.QueryRow(t.Context(), query).Scan() })
}

func (a webApp) lock(t *testing.T, table string) (unlock func()) {
	t.Helper()
	tx, err := a.db.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	unlock = func() { _ = tx.Rollback(context.Background()) }
	t.Cleanup(unlock)
	if _, err := tx.Exec(t.Context(), "LOCK "+table); err != nil {
		t.Fatal(err)
	}
	return unlock
}

func (a webApp) environment(t *testing.T, port string) []string {
	return append(programs.Environment(t, a.env...), "HOSTNAME=127.0.0.1", "HOST=127.0.0.1", "PORT="+port)
}

func (a webApp) start(t *testing.T, script string) webServer {
	t.Helper()
	port := freePort(t)
	process := programs.Start(t, a.environment(t, port), "/bin/sh", "-c", `cd "$0"; `+script, a.dir)
	t.Cleanup(func() { process.Terminate() }) // SIGKILL would leave the server of next dev running
	server := webServer{process, "127.0.0.1:" + port}
	programs.Eventually(t, "the server listens", nil, func() error { return programs.Unless(server.listens(), "it does not") })
	return server
}

func freePort(t *testing.T) string {
	t.Helper()
	free, err := reserve.Ports(1)
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(free[0])
}

type webServer struct {
	*programs.Process
	address string
}

func (s webServer) listens() bool {
	connection, err := net.Dial("tcp", s.address)
	if err == nil {
		_ = connection.Close()
	}
	return err == nil
}

// post returns the status and the body of the response, or the error.
func (s webServer) post(ctx context.Context, path, body string) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.address+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true // an idle connection would delay the server's stop
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", response.StatusCode, text)
}

// expect waits for a response.
func (s webServer) expect(t *testing.T, path, want string) {
	t.Helper()
	programs.Eventually(t, path+" responds with "+want, nil, func() error {
		got := s.post(t.Context(), path, "")
		return programs.Unless(got == want, "%.500s", got)
	})
}

func (s webServer) order(t *testing.T, id string) {
	t.Helper()
	got := s.post(t.Context(), "/orders", fmt.Sprintf(`{"id": %q, "cents": 4999}`, id))
	if !strings.HasPrefix(got, "201 ") {
		t.Fatalf("order %s: %.500s", id, got)
	}
}
