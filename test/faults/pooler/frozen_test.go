package pooler

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/pgbouncer"
)

// The server ends a silent transaction behind a pooler, too. Other clients do not get its limit.
func TestSilentTransactionBehindThePooler(t *testing.T) {
	t.Parallel()
	db, owner := database(t)
	pool := connect(t, pgbouncer.New(t, db, "default_pool_size=1").URL("default_query_exec_mode=exec"))
	if err := pgtx.Run(t.Context(), pool, pgtx.Write, pgtx.Patience, func(pgx.Tx) error { return nil }); err != nil {
		t.Fatal(err)
	}
	var limit string
	if err := pool.QueryRow(t.Context(), `SHOW idle_in_transaction_session_timeout`).Scan(&limit); err != nil || limit != "0" {
		t.Errorf("the next client has the limit %s; %v", limit, err)
	}
	const lock = `SET LOCAL lock_timeout = '1min'; SELECT pg_advisory_xact_lock(1)`
	err := pgtx.Run(t.Context(), pool, pgtx.Write, time.Second, func(tx pgx.Tx) error {
		_, ours := tx.Exec(t.Context(), lock)
		_, others := owner.Exec(t.Context(), lock)
		return errors.Join(ours, others)
	})
	if !errors.Is(err, pgtx.ErrEnded) {
		t.Errorf("got %v", err)
	}
}

// A route's handler does not wait for another one that has its message. Other inboxes are not affected.
func TestHeldInboxRecordBehindThePooler(t *testing.T) {
	t.Parallel()
	db, owner := database(t)
	if _, err := pgstore.MigrateInbox(t.Context(), owner, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	pooled := stdlib.OpenDBFromPool(connect(t, pgbouncer.New(t, db, "default_pool_size=1").URL("default_query_exec_mode=exec")))
	defer pooled.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m, effects := []outbox.Message{{ID: uuid.New()}}, 0
	publish := func(name string) error {
		return inbox.New(pgstore.SQLInbox{DB: pooled}, name, inbox.Options{}).Publisher(func(context.Context, *sql.Tx, outbox.Message) error {
			effects++
			return nil
		}).Publish(ctx, m)[0].Err
	}
	inbox.New(pgstore.Inbox{DB: owner}, "billing", inbox.Options{}).Publisher(func(context.Context, pgx.Tx, outbox.Message) error {
		if err := publish("billing"); !outbox.IsUnsent(err) || !outbox.IsAmbiguous(err) {
			t.Errorf("while the record is held: %v", err)
		}
		if err := publish("shipping"); err != nil {
			t.Errorf("another inbox: %v", err)
		}
		return errors.New("roll back")
	}).Publish(ctx, m)
	if err := errors.Join(publish("billing"), publish("billing")); err != nil || effects != 2 {
		t.Errorf("%d effects in two inboxes, %v", effects, err)
	}
}
