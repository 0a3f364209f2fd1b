// Package store_test has the tests that compare the SQL stores.
package store_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"modernc.org/sqlite"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// database has messages on one shard, all of which are pending on the route "orders".
type database struct {
	store admin.Store
	// exec runs a statement. It names the tables as they are on SQLite and MySQL.
	exec func(statement string)
	// park replaces the parked messages by the first n messages, which are due. values has their state, attempts and error.
	park func(n int, values string)
	// reads returns how much the database has read so far: rows, or pages on SQLite.
	reads func() int64
}

// opener returns a new database with so many messages. Ten messages share a key.
type opener func(messages int) database

// onEachDatabase also gives the test a small number of messages. It is lower where each message takes longer.
func onEachDatabase(t *testing.T, test func(t *testing.T, open opener, few int)) {
	testsize.Slow(t)
	t.Run("sqlite", func(t *testing.T) { test(t, func(n int) database { return openSQLite(t, n) }, 1000) })
	t.Run("postgres", func(t *testing.T) { test(t, func(n int) database { return openPostgres(t, n) }, 1000) })
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		server := mysqltest.Server(t, f, "--skip-log-bin", "--innodb-flush-log-at-trx-commit=0") // its counters are global
		test(t, func(n int) database { return openMySQL(t, server, n) }, testsize.Pick(300, 2000))
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openPostgres keeps the statistics of the tables that are usually empty, as a server does for a while after they fill.
func openPostgres(t *testing.T, messages int) database {
	config, err := pgxpool.ParseConfig(pgtemplate.Migrated(t, pgstore.Options{Shards: 1}))
	check(t, err)
	config.MaxConns = 1 // a session reports only its own counts
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	check(t, err)
	t.Cleanup(pool.Close)
	d := database{store: pgstore.NewAdmin(pool, "")}
	d.exec = func(statement string) {
		_, err := pool.Exec(t.Context(), strings.ReplaceAll(statement, "postrider_", "postrider."))
		check(t, err)
	}
	d.park = func(n int, values string) {
		d.exec(fmt.Sprint(`TRUNCATE postrider_parked; ANALYZE postrider_parked;
			INSERT INTO postrider_parked (route, shard, seq, state, attempts, error, due_at, key, id, topic, created_at, type, content_type)
			SELECT 'orders', 0, seq, `, values, `, created_at, key, id, topic, created_at, type, content_type FROM postrider_log_0 WHERE seq <= `, n))
	}
	d.reads = func() (n int64) {
		d.exec(`SELECT pg_stat_force_next_flush()`)
		check(t, pool.QueryRow(t.Context(), `SELECT sum(pg_stat_get_tuples_returned(oid))::bigint
			FROM pg_class WHERE relnamespace = 'postrider'::regnamespace`).Scan(&n))
		return n
	}
	for _, table := range []string{"parked", "receipt", "audit", "audit_part"} {
		d.exec(fmt.Sprintf(`ALTER TABLE postrider_%s SET (autovacuum_enabled = off); ANALYZE postrider_%[1]s`, table))
	}
	d.exec(fmt.Sprintf(`INSERT INTO postrider_log_0 (id, topic, key, payload)
		SELECT gen_random_uuid(), 'orders', 'key' || i / 10, 'secret' FROM generate_series(0, %d - 1) AS i; ANALYZE postrider_log_0`, messages))
	d.exec(`INSERT INTO postrider_cursor (route, shard, pos, unsettled, token, owner, lease_until, topics, topics_from, started, seen)
		VALUES ('orders', 0, 0, '{}', gen_random_uuid(), '', '-infinity', '{**}', 0, 0, pg_current_xact_id())`)
	return d
}

func openSQLite(t *testing.T, messages int) database {
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	db := store.DB()
	db.SetMaxOpenConns(1) // each connection has its own counters
	d := fill(t, db, store, sqlitestore.SQL{}, messages)
	d.store = sqlitestore.NewAdmin(db)
	d.reads = func() (n int64) {
		conn, err := db.Conn(t.Context())
		check(t, err)
		defer conn.Close()
		for _, counter := range []sqlite.DBStatusOp{sqlite.DBStatusCacheHit, sqlite.DBStatusCacheMiss} {
			check(t, conn.Raw(func(driverConn any) error {
				pages, _, err := driverConn.(sqlite.DBStatus).Status(counter, false)
				n += int64(pages)
				return err
			}))
		}
		return n
	}
	return d
}

func openMySQL(t *testing.T, server *mysqltest.OwnServer, messages int) database {
	config := server.Database(t)
	db := mysqltest.Open(t, config)
	check(t, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{Shards: 1}))
	open := func() *mysqlstore.Store {
		store, err := mysqlstore.Open(t.Context(), config)
		check(t, err)
		return store
	}
	relays, operators := open(), open()
	t.Cleanup(func() { check(t, operators.Close()) })
	d := fill(t, db, relays, mysqlstore.SQL{}, messages)
	check(t, relays.Close()) // its polls would count
	d.store = operators.Admin()
	for waiting := true; waiting; {
		_, err := d.store.Layout(t.Context()) // it numbers for a limited time
		check(t, err)
		check(t, db.QueryRowContext(t.Context(), `SELECT EXISTS (SELECT 1 FROM postrider_outbox)`).Scan(&waiting))
	}
	d.reads = func() (sum int64) {
		check(t, sqltx.EachRow(t.Context(), db, `SHOW GLOBAL STATUS LIKE 'Handler_read%'`, nil, func(scan func(...any) error) error {
			var n int64
			err := scan(new(string), &n)
			sum += n
			return err
		}))
		return sum
	}
	return d
}

// fill creates the route, and enqueues the messages.
func fill(t *testing.T, db *sql.DB, store storage.Store, inserter outbox.Inserter[*sql.Tx], messages int) database {
	ctx := context.WithoutCancel(t.Context())
	lease, err := store.Acquire(ctx, storage.Claim{Route: "orders", Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
	check(t, err)
	check(t, lease.Close(ctx))
	all := make([]outbox.Message, messages)
	for i := range all {
		all[i] = outbox.Message{Topic: "orders", Key: fmt.Sprint("key", i/10), Payload: []byte("secret")}
	}
	check(t, sqltx.InTx(ctx, db, func(tx *sql.Tx) error { return outbox.NewWriter(inserter).Enqueue(ctx, tx, all...) }))
	var d database
	d.exec = func(statement string) {
		_, err := db.ExecContext(ctx, statement)
		check(t, err)
	}
	d.park = func(n int, values string) {
		d.exec("DELETE FROM postrider_parked")
		d.exec(fmt.Sprint("INSERT INTO postrider_parked (route, shard, seq, state, attempts, error, due, `key`, changed_at)",
			" SELECT 'orders', 0, seq, ", values, ", created_at, `key`, created_at FROM postrider_log_0 WHERE seq <= ", n))
	}
	return d
}
