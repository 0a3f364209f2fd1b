package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Tails returns each shard's tail: the highest number that its sequence has issued, or 0 if it has
// issued none. One statement reads them all. If a sequence number up to the tail is not in the
// message table, its transaction is still open or was rolled back.
func Tails(ctx context.Context, db Querier, schema Schema, shards []int) (map[int]int64, error) {
	rows, err := db.Query(ctx, tailsSQL(schema, shards))
	if err != nil {
		return nil, fmt.Errorf("read the sequences of the message tables: %w", err)
	}
	tails := make(map[int]int64, len(shards))
	var shard int
	var tail int64
	if _, err := pgx.ForEachRow(rows, []any{&shard, &tail}, func() error { tails[shard] = tail; return nil }); err != nil {
		return nil, fmt.Errorf("read the sequences of the message tables: %w", err)
	}
	return tails, nil
}

// TailColumn is an SQL expression for the tail (see [Tails]), in a SELECT from a shard's sequence.
// {seqname} is the name of that sequence.
//
// It uses pg_sequence_last_value, which reads the sequence under its lock. The column last_value
// can be up to 32 too high while nextval writes its record to the write-ahead log (nextval_internal
// in PostgreSQL's sequence.c). Those numbers have not been issued yet, but a relay would treat them
// as issued and missing, and later as rolled back.
//
// Before the first nextval, the function returns NULL and last_value is 1, so the tail is 0.
const TailColumn = `coalesce(pg_sequence_last_value({seqname}::regclass), last_value - 1)`

func tailsSQL(schema Schema, shards []int) string {
	parts := make([]string, len(shards))
	for i, shard := range shards {
		parts[i] = schema.LogSQL(`SELECT {shard}, `+TailColumn+` FROM {seq}`, shard)
	}
	return strings.Join(parts, " UNION ALL ")
}
