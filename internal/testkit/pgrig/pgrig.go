// Package pgrig has the pools and checks that the tests of the packages postgres and pgstore share.
package pgrig

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/pooltest"
)

// Empty returns a pool on an empty database of the test's own.
func Empty(t testing.TB) *pgxpool.Pool {
	t.Helper()
	return At(t, pgtest.Database(t))
}

// Migrated returns a pool on a migrated database of the test's own.
func Migrated(t testing.TB, opts postgres.Options) *pgxpool.Pool {
	t.Helper()
	return At(t, pgtemplate.Migrated(t, opts))
}

// At returns a pool that is closed with the test. A connection that was not returned fails the test.
func At(t testing.TB, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=20")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if pooltest.Returned(t, func() int { return int(pool.Stat().AcquiredConns()) }) {
			pool.Close() // it would wait forever for a leaked connection
		}
	})
	return pool
}

// execer is a pool, a connection or a transaction.
type execer interface {
	Exec(context.Context, string, ...any) (pgconn.CommandTag, error)
}

// Exec runs a statement, and ends the test if that fails.
func Exec(t testing.TB, db execer, sql string, args ...any) {
	t.Helper()
	if _, err := db.Exec(t.Context(), sql, args...); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

// SetDatabase sets a setting for sessions that begin from now on, and returns a
// pool of such.
func SetDatabase(t *testing.T, pool *pgxpool.Pool, settings ...string) *pgxpool.Pool {
	t.Helper()
	for _, set := range settings {
		Exec(t, pool, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET `+strings.ReplaceAll(set, "'", "''")+`', current_database()); END $$`)
	}
	fresh, err := pgxpool.NewWithConfig(t.Context(), pool.Config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fresh.Close)
	return fresh
}

// AsNewRole returns a pool for a new role, which has run the statements with {role} as its name.
func AsNewRole(t *testing.T, pool *pgxpool.Pool, kind, grants string) *pgxpool.Pool {
	database := pool.Config().ConnConfig.Database
	role := pgx.Identifier{kind + " " + database[len(database)-8:]}.Sanitize()
	in := strings.NewReplacer("{role}", role)
	Exec(t, pool, in.Replace(`CREATE ROLE {role}; GRANT USAGE ON SCHEMA postrider TO {role}; `+grants))
	config := pool.Config()
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `SET ROLE `+role)
		return err
	}
	as, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		as.Close()
		_, err := pool.Exec(context.WithoutCancel(t.Context()), in.Replace(`DROP OWNED BY {role}; DROP ROLE {role}`))
		if err != nil {
			t.Error(err)
		}
	})
	return as
}

// placement returns how many messages there are, and how many of them are in another shard than their key.
func placement(t *testing.T, db postgres.DB, schema postgres.Schema, shards int) (all, misplaced int) {
	t.Helper()
	for shard := range shards {
		rows, _ := db.Query(t.Context(), `SELECT key::text FROM `+schema.Log(shard), pgx.QueryExecModeExec)
		keys, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range keys {
			all++
			if key != "" && stored.Shard(key, shards) != shard {
				misplaced++
			}
		}
	}
	return all, misplaced
}

// WantPlaced checks the number of messages, and that each is in the shard of its key.
func WantPlaced(t *testing.T, db postgres.DB, schema postgres.Schema, shards, messages int) {
	t.Helper()
	if all, misplaced := placement(t, db, schema, shards); all != messages || misplaced > 0 {
		t.Errorf("%d messages, of which %d are in the wrong shard; want %d", all, misplaced, messages)
	}
}
