package pgstore_test

import (
	"context"
	"errors"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func TestInbox(t *testing.T) {
	t.Parallel()
	conformance.Inbox(t, func(t testing.TB) conformance.InboxHarness[pgx.Tx] {
		pool := migrated(t, pgstore.Options{})
		return inboxHarness(t, pool, pgstore.Inbox{DB: pool}, pgx.Tx.Exec)
	})
}

// inboxHarness counts effects in a table. run is the method of Tx that runs a statement.
func inboxHarness[Tx, Result any](t testing.TB, pool *pgxpool.Pool, store inbox.Store[Tx], run func(Tx, context.Context, string, ...any) (Result, error)) conformance.InboxHarness[Tx] {
	exec(t, pool, `CREATE TABLE effect (consumer text, id uuid)`)
	return conformance.InboxHarness[Tx]{
		Store: store,
		Effect: func(ctx context.Context, tx Tx, consumer string, id uuid.UUID) error {
			_, err := run(tx, ctx, `INSERT INTO effect VALUES ($1, $2)`, consumer, id)
			return err
		},
		Effects: func(ctx context.Context, consumer string, id uuid.UUID) (n int, err error) {
			err = pool.QueryRow(ctx, `SELECT count(*) FROM effect WHERE consumer = $1 AND id = $2`, consumer, id).Scan(&n)
			return n, err
		},
		Age: func(t testing.TB) {
			exec(t, pool, `UPDATE postrider.inbox SET handled_at = handled_at - interval '2 hours'`)
		},
		Guard: func(t testing.TB, id uuid.UUID) func() {
			exec(t, pool, `CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'guarded'; END $$`)
			exec(t, pool, `CREATE TRIGGER guard BEFORE DELETE ON postrider.inbox FOR EACH ROW WHEN (OLD.id = '`+id.String()+`') EXECUTE FUNCTION guard()`)
			return func() { exec(t, pool, `DROP TRIGGER guard ON postrider.inbox`) }
		},
	}
}

// Who forgot the tables hears what makes them.
func TestInboxWithoutTables(t *testing.T) {
	t.Parallel()
	handle := inbox.Once(pgstore.Inbox{DB: open(t)}, "billing", func(context.Context, pgx.Tx, outbox.Message) error { return nil })
	if err := handle(t.Context(), outbox.Message{ID: uuid.New()}); !errors.Is(err, pgstore.ErrNoSchema) {
		t.Error(err)
	}
}

// The server ends the transaction and is there again at once: that is not the message's
// fault.
func TestInboxWhoseServerShutsDown(t *testing.T) {
	t.Parallel()
	handle := inbox.Once(pgstore.Inbox{DB: migrated(t, pgstore.Options{})}, "billing", func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
		_, err := tx.Exec(ctx, `SELECT pg_terminate_backend(pg_backend_pid())`)
		return err
	})
	err := handle(t.Context(), outbox.Message{ID: uuid.New()})
	if err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable {
		t.Errorf("%v, want an error of class unavailable", err)
	}
}
