// Package sqlwait waits for a state of a PostgreSQL database. Each wait has one session, because a
// new one costs the server more than many queries do.
package sqlwait

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/test/internal/programs"
)

// None waits until the query returns no row.
func None(t testing.TB, url, what, query string) {
	t.Helper()
	until(t, url, what, query, func(rows int) bool { return rows == 0 })
}

// Some waits until the query returns a row.
func Some(t testing.TB, url, what, query string) {
	t.Helper()
	until(t, url, what, query, func(rows int) bool { return rows > 0 })
}

// until asks again after an error, because the server may be on its way back.
func until(t testing.TB, url, what, query string, done func(rows int) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), programs.Patience)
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
	programs.Eventually(t, what, nil, func() (err error) {
		if conn == nil || conn.IsClosed() {
			if conn, err = pgx.ConnectConfig(ctx, config); err != nil {
				return err
			}
		}
		var rows int
		if err := conn.QueryRow(ctx, `SELECT count(*) FROM (`+query+`) AS found`).Scan(&rows); err != nil {
			return err
		}
		return programs.Unless(done(rows), "%d rows of %s", rows, query)
	})
}
