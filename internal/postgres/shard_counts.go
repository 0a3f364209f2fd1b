package postgres

import (
	"context"
	"fmt"
)

// Each number of shards that an outbox has had is recorded in the name of a type. Unlike the table meta, types are
// visible to every role, and survive a schema-only dump. Only the first has the name key_of_N_shards.

// FirstCountType returns the name of the type that records the number with which an outbox was created.
func FirstCountType(shards int) string { return fmt.Sprintf("key_of_%d_shards", shards) }

// LaterCountType returns the name of the type that records a number from `postrider reshard`.
func LaterCountType(shards int) string { return fmt.Sprintf("split_into_%d_shards", shards) }

// countsSQL returns the recorded numbers of the schema $1 in ascending order. The last one is the present number,
// unless a restore has undone a reshard and left its type behind. It works with any search_path.
const countsSQL = `SELECT ARRAY(SELECT pg_catalog.split_part(t.typname::pg_catalog.text, '_', 3)::pg_catalog.int4
	FROM pg_catalog.pg_type AS t JOIN pg_catalog.pg_namespace AS n ON n.oid OPERATOR(pg_catalog.=) t.typnamespace
	WHERE n.nspname OPERATOR(pg_catalog.=) $1::pg_catalog.text
		AND (t.typname OPERATOR(pg_catalog.~) '^key_of_[0-9]+_shards$' OR t.typname OPERATOR(pg_catalog.~) '^split_into_[0-9]+_shards$')
	ORDER BY 1)`

// ShardLayoutSQL is for producers, which may not read meta. It returns the recorded numbers, and how many message tables
// the view messages reads. Unlike a type, the view is restored together with meta. Pass both to CountsUpTo.
const ShardLayoutSQL = countsSQL + `, (SELECT pg_catalog.count(DISTINCT l.oid) FROM pg_catalog.pg_namespace AS n
	JOIN pg_catalog.pg_class AS v ON v.relnamespace OPERATOR(pg_catalog.=) n.oid AND v.relname OPERATOR(pg_catalog.=) 'messages'
	JOIN pg_catalog.pg_rewrite AS r ON r.ev_class OPERATOR(pg_catalog.=) v.oid
	JOIN pg_catalog.pg_depend AS d ON d.classid OPERATOR(pg_catalog.=) r.tableoid AND d.objid OPERATOR(pg_catalog.=) r.oid
	JOIN pg_catalog.pg_class AS l ON l.oid OPERATOR(pg_catalog.=) d.refobjid AND l.relname OPERATOR(pg_catalog.~) '^log_[0-9]+$'
	WHERE n.nspname OPERATOR(pg_catalog.=) $1::pg_catalog.text)`

// CountsUpTo returns the recorded numbers without those above the present one. It always keeps the first. A producer may
// use each of the results, because the server forwards the messages of an earlier number.
func CountsUpTo(counts []int, present int) []int {
	for len(counts) > 1 && counts[len(counts)-1] > present {
		counts = counts[:len(counts)-1]
	}
	return counts
}

// shardCounts returns the result of countsSQL. It is empty if the schema has no outbox.
func shardCounts(ctx context.Context, db rowQuerier, schema string) (counts []int, err error) {
	if err := db.QueryRow(ctx, countsSQL, schema).Scan(&counts); err != nil {
		return nil, fmt.Errorf("read the number of shards: %w", err)
	}
	return counts, nil
}

// ReshardLockKeySQL is the key of the advisory lock that `postrider reshard` holds on the schema $1.
const ReshardLockKeySQL = `pg_catalog.hashtextextended(pg_catalog.concat('postrider reshard ', $1::pg_catalog.text), 0)`

// ReshardRunning reports whether `postrider reshard` is at work. It is false if the database cannot tell.
func ReshardRunning(ctx context.Context, db rowQuerier, schema string) bool {
	const runningSQL = `SELECT EXISTS (SELECT FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND granted AND (classid::bigint << 32 | objid::bigint) = ` + ReshardLockKeySQL + `
		AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()))`
	var running bool
	err := db.QueryRow(ctx, runningSQL, schema).Scan(&running)
	return err == nil && running
}
