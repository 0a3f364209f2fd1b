package pgstore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func TestSQLInbox(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	conformance.Inbox(t, func(t testing.TB) conformance.InboxHarness[*sql.Tx] {
		pool := open(t)
		mustAnswer[bool](t)(pgstore.MigrateInbox(t.Context(), pool, pgstore.Options{}))
		return inboxHarness(t, pool, sqlInbox(t, pool), (*sql.Tx).ExecContext)
	})
}

func TestSQLInboxExplainsErrors(t *testing.T) {
	t.Parallel()
	pool := open(t)
	handle := inbox.Once(sqlInbox(t, pool), "billing", func(ctx context.Context, tx *sql.Tx, _ outbox.Message) error {
		_, err := tx.ExecContext(ctx, `SELECT pg_terminate_backend(pg_backend_pid())`)
		return err
	})
	if err := handle(t.Context(), outbox.Message{ID: uuid.New()}); !errors.Is(err, pgstore.ErrNoSchema) {
		t.Errorf("without the table: %v", err)
	}
	mustAnswer[bool](t)(pgstore.MigrateInbox(t.Context(), pool, pgstore.Options{}))
	if err := handle(t.Context(), outbox.Message{ID: uuid.New()}); err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable {
		t.Errorf("the server ends the session: %v, want an error of class unavailable", err)
	}
}
