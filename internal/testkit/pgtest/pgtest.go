// Package pgtest provides real PostgreSQL databases and servers to tests.
//
// Most tests need only an empty database: use Database. The test binary starts a server when it
// first needs one, unless POSTRIDER_TEST_POSTGRES names one, and the server ends with the binary.
// A few tests stop, crash or configure a server: use Server.
package pgtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Env is the environment variable with the URL of a server on which tests may create databases,
// as a superuser.
const Env = pgserver.EnvURL

// patience limits how long one call waits.
const patience = 2 * time.Minute

// installPatience limits a start of a server if its programs may have to be installed first.
const installPatience = 15 * time.Minute

// Database creates an empty database for the test and returns its URL. The database is dropped
// at the end of the test, even if it is still in use: connections are closed, prepared
// transactions rolled back, and replication slots dropped. Without a server the test is skipped
// in the first tier, and fails in the others.
func Database(t testing.TB) string {
	t.Helper()
	return databaseOn(t, sharedServer(t), emptyTemplate)
}

// DatabaseOn is like Database, but on a server of the test. No transactions of other tests are
// open there.
func DatabaseOn(t testing.TB, s *pgserver.Server) string {
	t.Helper()
	return databaseOn(t, &host{url: s.URL("postgres")}, emptyTemplate)
}

// emptyTemplate is the template of empty databases. CREATE DATABASE fails while a session is
// connected to its template, and somebody may be connected to template1.
const emptyTemplate = "template0"

func databaseOn(t testing.TB, server *host, template string) string {
	t.Helper()
	name := databaseName(t.Name())
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := server.execute(ctx, "CREATE DATABASE "+name+" TEMPLATE "+template+server.strategy); err != nil {
		t.Fatalf("create a database for the test: %v", err)
	}
	of, err := databaseURL(server.url, name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), patience)
		defer cancel()
		if err := drop(ctx, server, of, name); err != nil {
			t.Errorf("drop the test's database: %v", err)
		}
	})
	return of
}

// TwoPhase is the setting for a server that can prepare transactions. Its producers wake no relay.
const TwoPhase = "max_prepared_transactions=20"

// Server starts a server for this test alone. The test may stop, crash and restart it. It is
// closed at the end of the test. Settings have the form name=value and override the defaults of
// package pgserver.
func Server(t testing.TB, settings ...string) *pgserver.Server {
	t.Helper()
	return ServerOf(t, pgserver.VersionForTests(), settings...)
}

// ServerOf is like Server, but starts a given major version of PostgreSQL; see
// pgserver.Options.
func ServerOf(t testing.TB, version string, settings ...string) *pgserver.Server {
	t.Helper()
	o := pgserver.Options{Version: version, Settings: map[string]string{}}
	for _, setting := range settings {
		name, value, ok := strings.Cut(setting, "=")
		if !ok {
			t.Fatalf("setting %q is not written name=value", setting)
		}
		o.Settings[name] = value
	}
	ctx, cancel := context.WithTimeout(t.Context(), installPatience)
	defer cancel()
	s, err := pgserver.Start(ctx, o)
	skipIfNotInstalled(t, err)
	if err != nil {
		t.Fatal(err)
	}
	closeAtEnd(t, s)
	if err := s.SpeedUpLogins(ctx); err != nil {
		t.Fatal(err)
	}
	return s
}

// Standby starts a standby of the server for this test alone; see pgserver.Server.Standby. It
// is closed at the end of the test.
func Standby(t testing.TB, of *pgserver.Server, settings map[string]string) *pgserver.Server {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s, err := of.Standby(ctx, settings)
	if err != nil {
		t.Fatal(err)
	}
	closeAtEnd(t, s)
	return s
}

func skipIfNotInstalled(t testing.TB, err error) {
	t.Helper()
	if testsize.Quick() && errors.Is(err, pgserver.ErrNotInstalled) {
		t.Skip(pgserver.ErrNotInstalled)
	}
}

func closeAtEnd(t testing.TB, s *pgserver.Server) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the end of the PostgreSQL server's log:\n%s", s.LogTail())
		}
		if err := s.Close(); err != nil {
			t.Errorf("close the PostgreSQL server: %v", err)
		}
	})
}

// sharedServer returns the server that all tests of this binary use.
func sharedServer(t testing.TB) *host {
	t.Helper()
	server, err := shared()
	skipIfNotInstalled(t, err)
	if err != nil {
		t.Fatalf("a PostgreSQL server for tests: %v", err)
	}
	return server
}

var shared = sync.OnceValues(func() (*host, error) {
	server := &host{url: os.Getenv(Env), spare: make(chan *pgx.Conn, 1)}
	if server.url != "" {
		return server, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), installPatience)
	defer cancel()
	var err error
	if own, err = pgserver.StartForTests(ctx); err != nil {
		return nil, err
	}
	server.url = own.URL("postgres")
	conn, err := pgx.Connect(ctx, server.url)
	if err != nil {
		return nil, err
	}
	// This server does not wait for the disk, so copying files is cheaper than logging each page.
	// PostgreSQL 14 always copies files, and has no such option.
	if !strings.HasPrefix(conn.PgConn().ParameterStatus("server_version"), pgserver.Version14) {
		server.strategy = " STRATEGY FILE_COPY"
	}
	server.spare <- conn
	return server, nil
})

// own is the server of this test binary. Nobody needs to stop it: its watchdog ends it when the
// binary ends. The variable keeps the server running. If the garbage collector removed the value,
// it would close the pipe that tells the watchdog that the binary is alive.
var own *pgserver.Server

// databaseName returns a unique name that contains the test's name.
func databaseName(test string) string {
	clean := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(test))
	return fmt.Sprintf("t_%.40s_%016x", clean, rand.Uint64())
}

func databaseURL(server, database string) (string, error) {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" {
		return "", fmt.Errorf("%s is not a URL that starts with postgres://", Env)
	}
	u.Path = "/" + database
	if u.RawQuery == "" { // tests add parameters with "&"
		u.RawQuery = "sslmode=" + cmp.Or(os.Getenv("PGSSLMODE"), "prefer")
	}
	return u.String(), nil
}

// drop drops a database even if prepared transactions or replication slots use it.
func drop(ctx context.Context, server *host, of, name string) error {
	for {
		err := server.execute(ctx, "DROP DATABASE IF EXISTS "+name+" WITH (FORCE)")
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(50 * time.Millisecond):
		}
		// No pause may follow, because a relay that is still running would connect again.
		_ = release(ctx, of)
	}
}

// release ends everything that DROP DATABASE … WITH (FORCE) does not end.
func release(ctx context.Context, of string) error {
	conn, err := pgx.Connect(ctx, of)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	rows, err := conn.Query(ctx, `SELECT gid FROM pg_prepared_xacts WHERE database = current_database()`)
	if err != nil {
		return err
	}
	prepared, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	for _, gid := range prepared {
		_, _ = conn.Exec(ctx, "ROLLBACK PREPARED '"+strings.ReplaceAll(gid, "'", "''")+"'")
	}
	_, err = conn.Exec(ctx, `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots
		WHERE database = current_database() AND active_pid IS NOT NULL`)
	return err
}
