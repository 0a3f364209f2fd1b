package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const (
	// insertSQL is the INSERT of the function enqueue, without the cost of a function. The key's
	// type exists only for the right number of shards. So another number leads to an error,
	// and never to a wrong shard. The statement names all types. Otherwise a parameter would get
	// the type of its column. That is a domain, which drivers do not know.
	insertSQL = `INSERT INTO %[1]s.log_%[2]d (topic, payload, key, type, headers, content_type, not_before, expires, id)
		VALUES ($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text::%[1]s.key_of_%[3]d_shards, $4::pg_catalog.text,
			$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz, $9::pg_catalog.uuid)`

	// shardsSQL needs no rights on any table.
	shardsSQL = `SELECT pg_catalog.substr(t.typname::pg_catalog.text, 8, pg_catalog.length(t.typname::pg_catalog.text) - 14)::pg_catalog.int4
		FROM pg_catalog.pg_type AS t JOIN pg_catalog.pg_namespace AS n ON n.oid OPERATOR(pg_catalog.=) t.typnamespace
		WHERE n.nspname OPERATOR(pg_catalog.=) $1::pg_catalog.text AND t.typname::pg_catalog.text OPERATOR(pg_catalog.~) '^key_of_[0-9]+_shards$'`
)

// undefinedObject is PostgreSQL's code for a type that does not exist.
const undefinedObject = "42704"

// insertStatement returns the statement that inserts into one of so many shards.
func (s Schema) insertStatement(shard, shards int) string {
	return fmt.Sprintf(insertSQL, s.quoted(), shard, shards)
}

// insertStatements returns the statements that insert into each shard's message table. It asks the
// server once for each connection.
func (p Pgx) insertStatements(ctx context.Context, tx pgx.Tx) ([]string, error) {
	cache := p.connectionCache(tx)
	if logs, ok := cache[p.cacheKey()].([]string); ok {
		return logs, nil
	}
	if conn := tx.Conn(); conn != nil { // in another encoding, the server would read another key
		if name := conn.PgConn().ParameterStatus("client_encoding"); name != "UTF8" && name != "" {
			return nil, clientEncodingError(name)
		}
	}
	rows, err := tx.Query(ctx, shardsSQL, p.Schema.Name())
	if err != nil {
		return nil, fmt.Errorf("read the number of shards: %w", err)
	}
	counts, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return nil, fmt.Errorf("read the number of shards: %w", err)
	}
	if len(counts) != 1 {
		return nil, fmt.Errorf("%w (schema %s)", ErrNoSchema, p.Schema.Name())
	}
	logs := make([]string, counts[0])
	for shard := range logs {
		logs[shard] = p.Schema.insertStatement(shard, len(logs))
	}
	cache[p.cacheKey()] = logs
	return logs, nil
}

// forgetStatements makes insertStatements ask the server again.
func (p Pgx) forgetStatements(tx pgx.Tx) { delete(p.connectionCache(tx), p.cacheKey()) }

// connectionCache returns what insertStatements has found out about the transaction's connection.
func (p Pgx) connectionCache(tx pgx.Tx) map[string]any {
	if conn := tx.Conn(); conn != nil {
		return conn.PgConn().CustomData()
	}
	return map[string]any{}
}

func (p Pgx) cacheKey() string { return "postrider: log of schema " + p.Schema.Name() }
