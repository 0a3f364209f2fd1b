package postgres

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/internal/storage"
)

// keepReceiptsSQL needs DISTINCT, because one statement cannot change a row twice.
const keepReceiptsSQL = `INSERT INTO {s}.receipt (shard, slot, route, seq, id, sent_at, destination, broker_id)
	SELECT DISTINCT ON (2) $2::integer, seq % $3::bigint, $1::text, seq, id, statement_timestamp(), destination, broker_id
	FROM unnest($4::bigint[], $5::text[]::uuid[], $6::text[], $7::text[]) WITH ORDINALITY AS r (seq, id, destination, broker_id, ord) ORDER BY 2, ord DESC
	ON CONFLICT (shard, slot, route) DO UPDATE
	SET seq = excluded.seq, id = excluded.id, sent_at = excluded.sent_at, destination = excluded.destination, broker_id = excluded.broker_id`

// KeepReceipts stores the destination and the broker's id of sent messages. See
// storage.Store.
func KeepReceipts(ctx context.Context, db DB, schema Schema, route string, shard int, receipts []storage.Receipt) error {
	n := len(receipts)
	seqs, ids, destinations, brokerIDs := make([]int64, n), make([]string, n), make([]string, n), make([]string, n)
	for i, r := range receipts {
		seqs[i], ids[i], destinations[i], brokerIDs[i] = r.Seq, r.ID.String(), errorText(r.Destination), errorText(r.BrokerID)
	}
	if _, err := db.Exec(ctx, schema.SQL(keepReceiptsSQL), route, shard, storage.ReceiptSlots, seqs, ids, destinations, brokerIDs); err != nil {
		return fmt.Errorf("store %d receipts: %w", n, err)
	}
	return nil
}
