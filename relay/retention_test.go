package relay_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// unreadableCursors is a store whose coverage fails while unreadable is set.
type unreadableCursors struct {
	*cleanedStore
	unreadable *atomic.Bool
}

func (s unreadableCursors) Coverage() coverage.Tables {
	return unreadableTables{s.Store.Coverage(), s.unreadable}
}

type unreadableTables struct {
	coverage.Tables
	unreadable *atomic.Bool
}

func (t unreadableTables) Cursors(ctx context.Context, shard int, routes []string) ([]*coverage.Cursor, error) {
	if t.unreadable.Load() {
		return nil, errAway
	}
	return t.Tables.Cursors(ctx, shard, routes)
}

func TestTheDefaultRetentionNeverShortensThatOfAnotherRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const week = 7 * 24 * time.Hour
		store := unreadableCursors{&cleanedStore{Store: memstore.New(memstore.Options{Shards: 1})}, new(atomic.Bool)}
		archive := relay.Route{Name: "archive", Topics: []string{"orders"}, Publisher: publisherFunc(nil)}
		_, stopArchive := start(t, relay.Config{Store: store.Store, Routes: []relay.Route{archive}, Retention: relay.Retention{Sent: week}})
		defer stopArchive()
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(publisherFunc(nil))}})
		defer stop()

		for _, unreadable := range []bool{false, true} {
			store.unreadable.Store(unreadable)
			time.Sleep(2 * time.Minute)
			store.mu.Lock()
			kept := store.keep.Sent
			store.mu.Unlock()
			if kept != week {
				t.Errorf("with unreadable cursors: %t, sent messages are kept for %v", unreadable, kept)
			}
		}
	})
}
