package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/postrider/postrider/internal/admin"
)

// Each split leaves an admin.Split in meta, so that operators can still use a message's old reference. A restore that
// undoes the split also removes the record.

const (
	recordSplitSQL = `INSERT INTO {s}.meta (name, value)
		VALUES ('split_from_' || cardinality($1::bigint[]), jsonb_build_object('tails', $1::bigint[], 'at', clock_timestamp())::text)
		ON CONFLICT (name) DO UPDATE SET value = excluded.value`

	// splitsSQL returns the records in their order. The second column is true if the outbox was created with fewer shards
	// than it had at the first record, or than it has now, $2, if there is none. See FirstCountType.
	splitsSQL = `SELECT jsonb_agg(split ORDER BY shards)::text,
			to_regtype(format('%I.key_of_%s_shards', $1::text, coalesce(min(shards), $2))) IS NULL
		FROM (SELECT value::jsonb AS split, jsonb_array_length(value::jsonb -> 'tails') AS shards FROM {s}.meta WHERE starts_with(name, 'split_from_')) AS r`
)

// recordSplit runs while the gate is closed. tails are the numbers from which the children continue.
func (s *split) recordSplit(ctx context.Context, tails map[int]int64) error {
	byParent := make([]int64, s.from)
	for parent := range byParent {
		byParent[parent] = tails[parent]
	}
	return s.exec(ctx, s.schema.SQL(recordSplitSQL), byParent)
}

// readSplits sets the layout's Splits and UnrecordedSplit.
func (a *Admin) readSplits(ctx context.Context, layout *admin.Layout) error {
	var splits []byte
	err := a.db.QueryRow(ctx, a.schema.SQL(splitsSQL), a.schema.Name(), layout.Shards).Scan(&splits, &layout.UnrecordedSplit)
	if err == nil && splits != nil {
		err = json.Unmarshal(splits, &layout.Splits)
	}
	if err != nil {
		return fmt.Errorf("read the records of reshards: %w", err)
	}
	return nil
}
