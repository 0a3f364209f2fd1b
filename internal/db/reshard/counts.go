package reshard

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Each number of shards that an outbox has had is recorded in the name of a type. Unlike the table meta, types are
// visible to every role, and survive a schema-only dump. There is only one type key_of_N_shards, because producers
// up to version 0.6.0 require that.

// FirstType returns the name of the type that records the number with which an outbox was created.
func FirstType(shards int) string { return fmt.Sprintf("key_of_%d_shards", shards) }

// LaterType returns the name of the type that records a number from `postrider reshard`.
func LaterType(shards int) string { return fmt.Sprintf("split_into_%d_shards", shards) }

// CountsSQL returns the recorded numbers of the schema $1 in ascending order, so the last one is the present number.
// It works with any search_path.
const CountsSQL = `SELECT ARRAY(SELECT pg_catalog.split_part(t.typname::pg_catalog.text, '_', 3)::pg_catalog.int4
	FROM pg_catalog.pg_type AS t JOIN pg_catalog.pg_namespace AS n ON n.oid OPERATOR(pg_catalog.=) t.typnamespace
	WHERE n.nspname OPERATOR(pg_catalog.=) $1::pg_catalog.text
		AND (t.typname OPERATOR(pg_catalog.~) '^key_of_[0-9]+_shards$' OR t.typname OPERATOR(pg_catalog.~) '^split_into_[0-9]+_shards$')
	ORDER BY 1)`

// Querier is a connection, a pool or a transaction.
type Querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Counts returns the result of CountsSQL. It is empty if the schema has no outbox.
func Counts(ctx context.Context, db Querier, schema string) (counts []int, err error) {
	if err := db.QueryRow(ctx, CountsSQL, schema).Scan(&counts); err != nil {
		return nil, fmt.Errorf("read the number of shards: %w", err)
	}
	return counts, nil
}

// LockKeySQL is the key of the advisory lock that the command holds on the schema $1.
const LockKeySQL = `pg_catalog.hashtextextended(pg_catalog.concat('postrider reshard ', $1::pg_catalog.text), 0)`

// Running reports whether the command is at work. It is false if the database cannot tell.
func Running(ctx context.Context, db Querier, schema string) bool {
	const runningSQL = `SELECT EXISTS (SELECT FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND granted AND (classid::bigint << 32 | objid::bigint) = ` + LockKeySQL + `
		AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()))`
	var running bool
	err := db.QueryRow(ctx, runningSQL, schema).Scan(&running)
	return err == nil && running
}
