package poll

import (
	"context"
	"time"

	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Look puts the relay on the roster or keeps it there, and returns the roster. It implements
// relay.Sharer.
func (s *Store) Look(ctx context.Context, self relay.Member, ttl time.Duration) (relay.Roster, error) {
	s.followAddress(ctx)
	return pgstore.Look(ctx, s.cfg.Pool, s.cfg.Schema, self, ttl)
}

// Leave takes the relay off the roster. It implements relay.Sharer.
func (s *Store) Leave(ctx context.Context, owner string) error {
	return pgstore.Leave(ctx, s.cfg.Pool, s.cfg.Schema, owner)
}

// Report stores the relay's current troubles. It implements relay.Reporter.
func (s *Store) Report(ctx context.Context, owner string, r relay.Report) error {
	return pgstore.Report(ctx, s.cfg.Pool, s.cfg.Schema, owner, r)
}

// Reports returns the last report of each relay on the roster, as JSON, by owner.
func (s *Store) Reports(ctx context.Context) (map[string][]byte, error) {
	return pgstore.Reports(ctx, s.cfg.Pool, s.cfg.Schema)
}

// KeepReceipts stores where sent messages are at the broker. It implements relay.ReceiptKeeper.
func (s *Store) KeepReceipts(ctx context.Context, route string, shard int, receipts []relay.Receipt) error {
	return pgstore.KeepReceipts(ctx, s.cfg.Pool, s.cfg.Schema, route, shard, receipts)
}

// KeepReceipts does the same, but only on the server that gave the lease.
func (l *lease) KeepReceipts(ctx context.Context, route string, shard int, receipts []relay.Receipt) error {
	return pgstore.KeepReceipts(ctx, l.cursor.DB(), l.store.cfg.Schema, route, shard, receipts)
}
