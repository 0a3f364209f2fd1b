package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// After a split, most numbers of each shard have no row. Readers would have to treat them as gaps. So the split
// records up to which number a shard is final: no transaction can still add a row there.
//
// The record in meta has the number and the id of the shard's last message. A reset or a restore can give numbers out
// again, so the record needs a witness: the highest row that is still stored up to that number. It must be that
// message, or precede the split both in time and in transaction id. Either alone could mislead on another server.
// The shard is final only up to the witness, because a restored sequence may continue right after it.

const (
	// newFinalSQL returns the record for the shard's last message up to the number {final}, if there is one.
	newFinalSQL = `(SELECT 'final_{shard}', jsonb_build_object('seq', seq, 'id', id, 'at', clock_timestamp(), 'xid', ` + nextXidSQL + `)::text
		FROM {log} WHERE seq <= {final} ORDER BY seq DESC LIMIT 1)`
	recordFinalSQL = `INSERT INTO %s (name, value) %s ON CONFLICT (name) DO UPDATE SET value = excluded.value`

	// finalRecordColumn is the shard's record, or empty.
	finalRecordColumn = `coalesce((SELECT value FROM {s}.meta WHERE name = 'final_{shard}'), '')`
	// finalSQL returns the number of the witness for the record $1, or 0. $2 is the tail.
	finalSQL = `SELECT coalesce(max(l.seq), 0) FROM jsonb_to_record($1::text::jsonb) AS r (seq bigint, id uuid, at timestamptz, xid xid8),
		LATERAL (SELECT seq, id, created_at, xid FROM {log} WHERE seq <= r.seq ORDER BY seq DESC LIMIT 1) AS l
		WHERE r.seq <= $2 AND (l.seq = r.seq AND l.id = r.id OR l.created_at < r.at AND l.xid < r.xid)`
)

// recordFinal records how far the messages have moved. The tail would be wrong, even while the gate is closed:
// a producer that waits there has drawn its number already.
func (s *split) recordFinal(ctx context.Context) error {
	records := make([]string, s.Shards)
	for shard := range records {
		moved := strconv.FormatInt(s.done[shard%s.from], 10)
		records[shard] = s.schema.LogSQL(strings.ReplaceAll(newFinalSQL, "{final}", moved), shard)
	}
	return s.exec(ctx, fmt.Sprintf(recordFinalSQL, s.schema.Table("meta"), strings.Join(records, " UNION ALL ")))
}

// readFinal returns Cursor.Final for a value of finalRecordColumn.
func (t taker) readFinal(ctx context.Context, tx pgx.Tx, record string, tail int64) (final int64, err error) {
	if record == "" {
		return 0, nil
	}
	err = tx.QueryRow(ctx, t.schema.LogSQL(finalSQL, t.shard), record, tail).Scan(&final)
	return final, err
}
