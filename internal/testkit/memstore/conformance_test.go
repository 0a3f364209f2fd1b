package memstore_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

func TestStoreConforms(t *testing.T) {
	t.Parallel()
	conformance.Store(t, harness)
}

func TestSharingConforms(t *testing.T) {
	t.Parallel()
	conformance.Sharing(t, harness)
}

func TestAdminConforms(t *testing.T) {
	t.Parallel()
	conformance.Admin(t, harness)
}

func TestAdminHistoryConforms(t *testing.T) {
	t.Parallel()
	conformance.AdminHistory(t, harness)
}

func TestInboxConforms(t *testing.T) {
	t.Parallel()
	conformance.Inbox(t, inboxHarness)
}

func harness(_ testing.TB, shards int) conformance.Harness[*memstore.Tx] {
	s := memstore.New(memstore.Options{Shards: shards})
	return conformance.Harness[*memstore.Tx]{
		Store: s, Inserter: s, ConcurrentWriters: true,
		Begin:    func(context.Context) (*memstore.Tx, error) { return s.Begin(), nil },
		Commit:   func(_ context.Context, tx *memstore.Tx) error { return tx.Commit() },
		Rollback: func(_ context.Context, tx *memstore.Tx) error { return tx.Rollback() },
		Now:      func(context.Context) (time.Time, error) { return time.Now(), nil },
		Operate:  s.Operate, Admin: memstore.NewAdmin(s),
		SetPaused: func(_ context.Context, route string, paused bool) error {
			s.SetPaused(route, paused)
			return nil
		},
	}
}

// The effect is a message in the outbox of the same store.
func inboxHarness(testing.TB) conformance.InboxHarness[*memstore.Tx] {
	s := memstore.New(memstore.Options{})
	return conformance.InboxHarness[*memstore.Tx]{
		Store: memstore.Inbox{Store: s},
		Effect: func(ctx context.Context, tx *memstore.Tx, consumer string, id uuid.UUID) error {
			return outbox.NewWriter(s).Enqueue(ctx, tx, outbox.Message{Topic: consumer, Payload: id[:]})
		},
		Effects: func(_ context.Context, consumer string, id uuid.UUID) (n int, err error) {
			for _, m := range s.Messages() {
				if m.Topic == consumer && string(m.Payload) == string(id[:]) {
					n++
				}
			}
			return n, nil
		},
	}
}
