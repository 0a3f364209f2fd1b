package poll

import (
	"context"
	"time"

	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Look registers the relay or renews its registration, and returns the roster: the running relays
// and the paused routes. It implements relay.Sharer.
func (s *Store) Look(ctx context.Context, self relay.Member, ttl time.Duration) (relay.Roster, error) {
	s.followAddress(ctx)
	return pgstore.Look(ctx, s.cfg.Pool, s.cfg.Schema, self, ttl)
}

// Leave removes the relay's registration. It implements relay.Sharer.
func (s *Store) Leave(ctx context.Context, owner string) error {
	return pgstore.Leave(ctx, s.cfg.Pool, s.cfg.Schema, owner)
}

// Report stores the relay's report of its current problems and traffic. It implements
// relay.Reporter.
func (s *Store) Report(ctx context.Context, owner string, r relay.Report) error {
	return pgstore.Report(ctx, s.cfg.Pool, s.cfg.Schema, owner, r)
}

// Reports returns the latest report of each running relay as JSON, keyed by owner.
// Applications do not need it.
func (s *Store) Reports(ctx context.Context) (map[string][]byte, error) {
	return pgstore.Reports(ctx, s.cfg.Pool, s.cfg.Schema)
}

// KeepReceipts stores the destination and the broker's id of sent messages. It implements
// relay.ReceiptKeeper.
func (s *Store) KeepReceipts(ctx context.Context, route string, shard int, receipts []relay.Receipt) error {
	return pgstore.KeepReceipts(ctx, s.cfg.Pool, s.cfg.Schema, route, shard, receipts)
}

// KeepReceipts does the same, but only on the server that gave the lease.
func (l *lease) KeepReceipts(ctx context.Context, route string, shard int, receipts []relay.Receipt) error {
	return pgstore.KeepReceipts(ctx, l.cursor.DB(), l.store.cfg.Schema, route, shard, receipts)
}
