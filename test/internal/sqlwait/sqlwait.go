// Package sqlwait waits for a state of a PostgreSQL database. Each wait has one session, because a
// new one costs the server more than many queries do.
package sqlwait

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/test/internal/programs"
)

// None waits until the query returns no row.
func None(t testing.TB, patience time.Duration, url, what, query string) {
	t.Helper()
	until(t, patience, url, what, query, func(rows int) bool { return rows == 0 })
}

// Some waits until the query returns a row.
func Some(t testing.TB, patience time.Duration, url, what, query string) {
	t.Helper()
	until(t, patience, url, what, query, func(rows int) bool { return rows > 0 })
}

// until connects again if it has no session, because the server may be on its way back. An error
// of the query itself fails the test at once.
func until(t testing.TB, patience time.Duration, url, what, query string, done func(rows int) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	config, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	// Some tests give their database very short limits.
	config.RuntimeParams["statement_timeout"], config.RuntimeParams["lock_timeout"] = "0", "0"
	var conn *pgx.Conn
	defer func() {
		if conn != nil {
			_ = conn.Close(ctx)
		}
	}()
	programs.Within(t, patience, what, nil, func() (err error) {
		if conn == nil || conn.IsClosed() {
			if conn, err = pgx.ConnectConfig(ctx, config); err != nil {
				return err
			}
		}
		var rows int
		if err := conn.QueryRow(ctx, `SELECT count(*) FROM (`+query+`) AS found`).Scan(&rows); err != nil {
			if _, refused := errors.AsType[*pgconn.PgError](err); refused && !conn.IsClosed() {
				t.Fatalf("%s: %v", what, err)
			}
			return err
		}
		return programs.Unless(done(rows), "%d rows of %s", rows, query)
	})
}
