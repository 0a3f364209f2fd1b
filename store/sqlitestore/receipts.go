package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/postrider/postrider/relay"
)

var _ relay.ReceiptKeeper = (*Store)(nil)

const keepReceiptSQL = `REPLACE INTO postrider_receipt (shard, slot, route, seq, id, sent_at, destination, broker_id) VALUES (?, ?, ?, ?, ?, ` + nowSQL + `, ?, ?)`

// KeepReceipts stores where sent messages are at the broker. It implements relay.ReceiptKeeper.
func (s *Store) KeepReceipts(ctx context.Context, route string, shard int, receipts []relay.Receipt) error {
	err := s.writeGroup.write(ctx, s.settleDB, func(ctx context.Context, tx *sql.Tx) error {
		keep, err := tx.PrepareContext(ctx, keepReceiptSQL) // the end of the transaction closes it
		for i := 0; i < len(receipts) && err == nil; i++ {
			r := &receipts[i]
			_, err = keep.ExecContext(ctx, shard, r.Seq%relay.ReceiptSlots, route, r.Seq, r.ID[:], r.Destination, r.BrokerID)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("sqlitestore: store %d receipts: %w", len(receipts), err)
	}
	return nil
}
