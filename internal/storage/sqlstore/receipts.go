package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/storage"
)

const keepReceiptSQL = `REPLACE INTO postrider_receipt (shard, slot, route, seq, id, sent_at, destination, broker_id) VALUES (?, ?, ?, ?, ?, {now}, ?, ?)`

// KeepReceipts stores where sent messages are at the broker. It implements storage.Store.
func (s *Store) KeepReceipts(ctx context.Context, route string, shard int, receipts []storage.Receipt) error {
	// A receipt has the id of its message, so it is true on every origin.
	err := s.write(ctx, AnyOrigin, false, func(ctx context.Context, tx *transaction) error {
		each := tx.batch()
		for _, r := range receipts {
			each.exec(ctx, keepReceiptSQL, shard, r.Seq%storage.ReceiptSlots, route, r.Seq, r.ID[:], r.Destination, r.BrokerID)
		}
		return each.flush(ctx)
	})
	if err != nil {
		return s.dialect.errorf("store %d receipts: %w", len(receipts), err)
	}
	return nil
}
