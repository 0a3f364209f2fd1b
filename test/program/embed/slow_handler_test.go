package embed_test

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestSlowHandlerOnSQLiteSpendsAttempts(t *testing.T) {
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	records := sqlitestore.Inbox{DB: store.DB()}
	must(t, records.InTx(t.Context(), func(tx *sql.Tx) error {
		return outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: "a", Type: "slow"}, outbox.Message{Topic: "orders", Key: "b"})
	}))
	p := inbox.New(records, "billing", inbox.Options{}).Publisher(func(ctx context.Context, _ *sql.Tx, m outbox.Message) error {
		if m.Type == "slow" {
			<-ctx.Done()
		}
		return ctx.Err()
	})
	r, err := relay.New(relay.Config{Store: store, Logger: quiet, Lease: 2 * time.Second, Routes: []relay.Route{
		{Name: "billing", Topics: []string{"orders"}, Publisher: p, Retry: relay.RetryPolicy{MaxAttempts: 2, Initial: time.Millisecond}},
	}})
	must(t, err)
	runRelay(t, r)
	programs.Eventually(t, "the slow message has failed", nil, func() error {
		return store.DB().QueryRowContext(t.Context(), `SELECT 1 FROM postrider_parked WHERE state = 'failed' AND attempts = 2 AND error LIKE '%write lock%'`).Scan(new(int))
	})
	allSent(t, r, 1)
}
