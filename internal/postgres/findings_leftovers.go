package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// pg_restore --clean drops only what its dump has. If that is from before a split, the children and the type that
// records their number are left over. A producer that still uses this number writes to tables that no relay reads.

const (
	// leftoversSQL lists the message tables and the types beyond the number in meta. A split commits all three
	// together, so one statement must read them. $1 is the quoted schema.
	leftoversSQL = `WITH present AS (SELECT value::int AS shards FROM {s}.meta WHERE name = 'shards'),
		tables AS (SELECT substring(relname::text FROM '^log_([0-9]{1,2})$')::int AS shard FROM pg_catalog.pg_class AS c
			WHERE relnamespace = $1::text::regnamespace AND relkind = 'r' AND EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
				JOIN pg_catalog.pg_type AS t ON t.oid = atttypid WHERE attrelid = c.oid AND typname = 'message_payload')),
		types AS (SELECT typname::text AS name, substring(typname::text FROM '^(?:key_of|split_into)_([0-9]{1,2})_shards$')::int AS count
			FROM pg_catalog.pg_type WHERE typnamespace = $1::text::regnamespace)
		SELECT ARRAY(SELECT shard FROM tables, present WHERE shard >= shards ORDER BY shard),
			ARRAY(SELECT name FROM types, present WHERE count > shards ORDER BY count)`

	// restoreAgeSQL is the age of the restore's first transaction on meta. Another restore or pg_upgrade can only
	// have renewed one of the two.
	restoreAgeSQL = `SELECT greatest(age(m.xmin), age(a.xmin)) AS age FROM {s}.meta AS m, pg_attribute AS a ` +
		`WHERE m.name = 'shards' AND a.attrelid = m.tableoid AND a.attnum = 1`

	// recoverSQL enqueues what was written since the restore. An older message is either in the restored tables, or
	// belongs to a transaction that the restore has undone.
	recoverSQL = `PERFORM count(%s) FROM (SELECT m.* FROM (%s) AS m, (%s) AS restore ` +
		`WHERE age(m.xmin) <= restore.age ORDER BY m.tableoid, m.seq) AS new`
)

// leftovers are the objects of a split that a restore has undone.
type leftovers struct {
	shards []int
	types  []string
}

func readLeftovers(ctx context.Context, db rowQuerier, schema Schema) (l leftovers, err error) {
	if err := db.QueryRow(ctx, schema.SQL(leftoversSQL), schema.Quoted()).Scan(&l.shards, &l.types); err != nil {
		return l, fmt.Errorf("look for message tables beyond the number of shards: %w", err)
	}
	return l, nil
}

func (l leftovers) exist() bool { return len(l.shards) > 0 || len(l.types) > 0 }

// repair returns a script that recovers the messages, and drops the leftovers. If the outbox uses these tables again
// by then, the view messages depends on them, and the script changes nothing. The steps are one statement,
// because psql can go on after an error.
func (l leftovers) repair(schema Schema) string {
	var tables, rows, types []string
	for _, shard := range l.shards {
		tables = append(tables, schema.Log(shard))
		rows = append(rows, "SELECT tableoid, xmin, * FROM "+schema.Log(shard))
	}
	for _, name := range l.types {
		types = append(types, schema.Table(name))
	}
	var steps []string
	if len(tables) > 0 {
		recovery := fmt.Sprintf(recoverSQL, schema.SQL(enqueueAgainSQL), strings.Join(rows, " UNION ALL "), schema.SQL(restoreAgeSQL))
		steps = append(steps, "LOCK TABLE "+strings.Join(tables, ", "), recovery, "DROP TABLE "+strings.Join(tables, ", "))
	}
	if len(types) > 0 {
		steps = append(steps, "DROP DOMAIN "+strings.Join(types, ", "))
	}
	block := "BEGIN " + strings.Join(steps, "; ") + "; END"
	return pgtx.BeginScript + "; SET LOCAL lock_timeout = '2s'; DO " + Literal(block) + "; COMMIT"
}

func findLeftovers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	l, err := readLeftovers(ctx, tx, schema)
	if l.exist() {
		s.Found = append(s.Found, storefindings.LeftoverShards(l.shards, l.types, l.repair(schema)))
	}
	return err
}
