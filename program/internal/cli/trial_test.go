package cli

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// postrider runs a command in this process.
func postrider(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, said bytes.Buffer
	code = run(&process{Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &said}, args)
	return code, out.String(), said.String()
}

// must runs a command that has to succeed, and returns its output.
func must(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	code, out, said := postrider(stdin, args...)
	if code != 0 {
		t.Fatalf("%.200q: exit %d: %s", args, code, said)
	}
	return out
}

// onEachDatabase runs a test with the URL of a database without tables.
func onEachDatabase(t *testing.T, test func(t *testing.T, db string)) {
	t.Run("SQLite", func(t *testing.T) { test(t, "sqlite:"+filepath.Join(t.TempDir(), "shop.db")) })
	t.Run("PostgreSQL", func(t *testing.T) { test(t, pgtest.Database(t)) })
}

func connect(t *testing.T, db string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func exec(t *testing.T, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(context.Background(), sql); err != nil {
		t.Fatalf("%.200s: %v", sql, err)
	}
}

// withRoles creates the tables and the roles. as returns a URL whose sessions have only one role.
func withRoles(t *testing.T) (db string, as func(role string) string) {
	db = pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db, "--shards", "2")
	prefix := "cli" + uuid.NewString()[:8] + "_"
	conn := connect(t, db)
	exec(t, conn, strings.ReplaceAll(must(t, "", "migrate", "print", "--roles", "--shards", "2", "--db", db), "postrider_", prefix))
	t.Cleanup(func() {
		for _, role := range []string{"owner", "writer", "relay", "viewer", "operator", "consumer"} {
			exec(t, conn, "DROP OWNED BY "+prefix+role+" CASCADE; DROP ROLE "+prefix+role)
		}
	})
	return db, func(role string) string {
		if strings.Contains(db, "?") {
			return db + "&role=" + prefix + role
		}
		return db + "?role=" + prefix + role
	}
}

// screen collects the output of a command that still runs.
type screen struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (s *screen) Write(text []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(text)
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *screen) waitFor(t *testing.T, text string) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(s.String(), text); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%q did not appear in: %.2000s", text, s)
		}
	}
}

// start runs a command until stop is called or the test ends. stop returns the command's error.
func start(t *testing.T, p *process, args ...string) (stop func() error) {
	t.Helper()
	parsed, err := parse(kong.Must(&cli{}, append(options(p, func(int) {}), onlyCommand(args[0]))...), args)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	parsed.BindTo(ctx, (*context.Context)(nil))
	ended := make(chan error, 1)
	go func() {
		err := parsed.Run(p)
		report(p, err)
		ended <- err
	}()
	stop = sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { _ = stop() })
	return stop
}

// relayed returns the lines that a relay prints, once it has printed all the ids.
func relayed(t *testing.T, ids string, args ...string) string {
	t.Helper()
	var out screen
	stop := start(t, &process{Stdout: &out, Stderr: t.Output(), Environ: []string{"POSTRIDER_HTTP=off", "POSTRIDER_SOURCE=poll", "POSTRIDER_LEASE=10m"}}, append([]string{"relay"}, args...)...)
	for id := range strings.FieldsSeq(ids) {
		out.waitFor(t, id)
	}
	if err := stop(); err != nil {
		t.Log(err) // a slow stop is not the subject here
	}
	return out.String()
}
