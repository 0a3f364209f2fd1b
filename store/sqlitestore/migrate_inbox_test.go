package sqlitestore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

func TestMigrateInboxAndLaterTheRest(t *testing.T) {
	db, direct := database(t), database(t)
	for _, want := range []bool{true, false} {
		if created, err := sqlitestore.MigrateInbox(t.Context(), db); err != nil || created != want {
			t.Fatalf("created is %t, want %t: %v", created, want, err)
		}
	}
	if got := schema(t, db); len(got) != 2 {
		t.Errorf("want only a table and its index: %q", got)
	}
	effects, m := 0, outbox.Message{ID: uuid.New()}
	handle := inbox.Once(sqlitestore.Inbox{DB: db}, "billing", func(context.Context, *sql.Tx, outbox.Message) error {
		effects++
		return nil
	})
	migrate := func(db *sql.DB) error { return sqlitestore.Migrate(t.Context(), db, sqlitestore.Options{}) }
	if err := errors.Join(handle(t.Context(), m), migrate(db), handle(t.Context(), m), migrate(direct)); err != nil || effects != 1 {
		t.Fatalf("%d effects, want 1: %v", effects, err)
	}
	if diff := cmp.Diff(schema(t, direct), schema(t, db)); diff != "" {
		t.Error(diff)
	}
}
