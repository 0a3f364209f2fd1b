package store_test

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// interruptedTx ends a context after the first statement that writes messages. Later statements need a deadline,
// because the connection may be dead.
type interruptedTx struct {
	*sql.Tx
	t      *testing.T
	cancel context.CancelFunc
}

func (tx interruptedTx) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	if ctx.Done() == nil {
		tx.t.Errorf("nothing can end the statement %s", query)
	}
	result, err := tx.Tx.ExecContext(ctx, query, args...)
	if err == nil && (strings.Contains(query, "INSERT") || strings.Contains(query, "enqueue(")) {
		tx.cancel()
	}
	return result, err
}

func TestACallerCannotCommitAPartOfAList(t *testing.T) {
	interrupt := func(t *testing.T, db *sql.DB, store outbox.Inserter[outbox.SQLTx], table string) {
		tx, err := db.Begin()
		check(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		list := slices.Repeat([]outbox.Message{{Topic: "orders"}}, 1500)
		if err := outbox.NewWriter(store).Enqueue(ctx, interruptedTx{tx, t, cancel}, list...); !errors.Is(err, context.Canceled) {
			t.Errorf("the error is %v", err)
		}
		_ = tx.Commit() // on PostgreSQL it fails
		var committed int
		check(t, db.QueryRow(`SELECT count(*) FROM `+table).Scan(&committed))
		if committed != 0 {
			t.Errorf("%d messages have committed", committed)
		}
	}
	t.Run("sqlite", func(t *testing.T) {
		store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
		check(t, err)
		defer store.Close()
		interrupt(t, store.DB(), sqlitestore.AnySQL{}, "postrider_log_0")
	})
	t.Run("postgres", func(t *testing.T) {
		db, err := sql.Open("pgx", pgtemplate.Migrated(t, pgstore.Options{Shards: 1}))
		check(t, err)
		defer db.Close()
		interrupt(t, db, pgstore.AnySQL{}, "postrider.log_0")
		interrupt(t, db, pgstore.DirectSQL{Shards: 1}, "postrider.log_0")
	})
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		db := mysqltest.Open(t, mysqltest.Database(t, f))
		check(t, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{Shards: 1}))
		interrupt(t, db, mysqlstore.AnySQL{}, "postrider_outbox")
	})
}

func TestAListInsideAReturningLoopOnSQLite(t *testing.T) {
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
	check(t, err)
	defer store.Close()
	tx, err := store.DB().Begin()
	check(t, err)
	defer tx.Rollback()
	_, err = tx.Exec(`CREATE TABLE orders (id)`)
	check(t, err)
	rows, err := tx.Query(`INSERT INTO orders VALUES (1), (2), (3) RETURNING id`)
	check(t, err)
	for rows.Next() {
		check(t, outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "a"}, outbox.Message{Topic: "b"}))
	}
	check(t, rows.Err())
	var enqueued int
	check(t, tx.QueryRow(`SELECT count(*) FROM postrider_log_0`).Scan(&enqueued))
	if enqueued != 6 {
		t.Errorf("%d messages are enqueued, want 6", enqueued)
	}
}
