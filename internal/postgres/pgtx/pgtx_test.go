package pgtx_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return conn
}

func exec(t *testing.T, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatal(err)
	}
}

func idleLimit(t *testing.T, conn *pgx.Conn) (limit string) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), `SHOW idle_in_transaction_session_timeout`).Scan(&limit); err != nil {
		t.Fatal(err)
	}
	return limit
}

func TestTheStrictestLimitCounts(t *testing.T) {
	conn := connect(t, pgtest.Database(t))
	for _, c := range []struct {
		session string
		lease   time.Duration
		left    string // of the leases in the table
		want    string
	}{
		{"0", time.Minute, "-1 min", "5s"}, {"1h", time.Minute, "1 min", "5s"}, {"0", 3 * time.Second, "1 min", "3s"}, {"0", time.Millisecond, "1 min", "1s"},
		{"4s", time.Minute, "1 min", "4s"}, {"0", time.Minute, "2 s", "2s"}, {"0", time.Minute, "1 ms", "1s"},
	} {
		exec(t, conn, `SET idle_in_transaction_session_timeout = '`+c.session+`';
			CREATE OR REPLACE VIEW leases (lease_until) AS VALUES (now() + '`+c.left+`'), ('-infinity')`)
		err := pgtx.Run(t.Context(), conn, pgtx.Read, c.lease, func(tx pgx.Tx) error {
			err := pgtx.FitLeases(t.Context(), tx, "leases")
			if got := idleLimit(t, conn); got != c.want {
				t.Errorf("%+v: the limit is %s", c, got)
			}
			return err
		})
		if after := idleLimit(t, conn); err != nil || after != c.session {
			t.Errorf("%+v: afterwards the session has %s; %v", c, after, err)
		}
	}
	for session, want := range map[string]string{"0": "5s", "1min": "5s", "4s": "4s"} {
		exec(t, conn, `SET idle_in_transaction_session_timeout = '`+session+`'`)
		exec(t, conn, pgtx.BeginScript)
		if got := idleLimit(t, conn); got != want {
			t.Errorf("a script in a session with %s has %s", session, got)
		}
		exec(t, conn, "COMMIT")
	}
}

func TestASilentClientLosesItsLock(t *testing.T) {
	url := pgtest.Database(t)
	other := connect(t, url)
	for name, sql := range map[string]string{"idle": `SELECT 1`, "does not read": `SELECT repeat('x', 1 << 20) FROM generate_series(1, 200)`} {
		t.Run(name, func(t *testing.T) {
			if name != "idle" && !onLinux(t, other) {
				t.Skip("only Linux has tcp_user_timeout")
			}
			err := pgtx.Run(t.Context(), connect(t, url), pgtx.Write, time.Second, func(tx pgx.Tx) error {
				if _, err := tx.Exec(t.Context(), `SELECT pg_advisory_xact_lock(1)`); err != nil {
					return err
				}
				rows, _ := tx.Query(t.Context(), sql)
				exec(t, other, `SET LOCAL lock_timeout = '1min'; SELECT pg_advisory_xact_lock(1)`)
				rows.Close()
				return rows.Err()
			})
			if !errors.Is(err, pgtx.ErrEnded) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func onLinux(t *testing.T, conn *pgx.Conn) bool {
	var version string
	if err := conn.QueryRow(t.Context(), `SELECT version()`).Scan(&version); err != nil {
		t.Fatal(err)
	}
	return strings.Contains(version, "linux")
}
