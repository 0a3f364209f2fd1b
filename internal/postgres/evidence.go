package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/internal/storage"
)

// Absence needs evidence. A number that is missing in a message table counts as rolled back, and a
// message that no route needs is deleted. Both are wrong where a row is there and the statement did
// not see it. So a statement whose result leads to such a conclusion also proves that it saw every
// row.

// Every read checks that row-level security does not apply, that the table was not replaced, and that the
// isolation level is READ COMMITTED. The costlier check for subscriptions and inheritance runs before a number
// is declared dead, when a lease is taken, during cleanup, and twice a second while leases are idle.

const (
	// seesAllRowsSQL is true where a statement sees every committed row of a shard's message table
	// that its snapshot has. It calls functions only, so it adds nothing to the time for planning.
	//
	// The statement has locked the table, so no policy can begin to apply to it
	// before the statement ends. A table that was rewritten (ALTER TABLE, pg_repack)
	// looks empty to older snapshots (PostgreSQL documentation, "Caveats" of
	// concurrency control). At READ COMMITTED a statement takes its snapshot after
	// its locks, so its snapshot is never older than the rewriting. A view has no
	// file.
	seesAllRowsSQL = `(NOT row_security_active({logname}::text::regclass::oid) AND pg_relation_filenode({logname}::text::regclass) IS NOT NULL
		AND current_setting('transaction_isolation') = 'read committed')`

	// ownsAllRowsSQL is true where all rows of a shard's message table come from transactions that
	// draw their numbers here, and stay in this table. A subscription writes numbers that another
	// server drew, at any later time. Rows may move to a child of the table, which a statement that
	// was planned before does not read.
	ownsAllRowsSQL = `(NOT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = {logname}::text::regclass)
		AND NOT EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = {logname}::text::regclass))`
)

// stateTables hold what each route still needs.
var stateTables = []string{"cursor", "gap", "parked", "member"}

// Sees returns an SQL condition for a statement that reads the shard's message table at READ
// COMMITTED. It is true if the statement sees every committed row, and the table's OID is log.
func (s Schema) Sees(shard int, log uint32) string {
	if planted.Is(planted.HiddenIsDead) {
		return "true"
	}
	return s.LogSQL(seesAllRowsSQL, shard) + fmt.Sprintf(" AND %s::text::regclass = %d", s.logLiteral(shard), log)
}

// Owns returns an SQL condition that is true if every row of the shard's message table got its
// sequence number on this server: the table has no subscription and no child table. It is more
// expensive than Sees, and is needed only by statements that conclude that a missing row will never
// appear.
func (s Schema) Owns(shard int) string { return s.LogSQL(ownsAllRowsSQL, shard) }

// cleanSQL fills in a statement that deletes messages. {proven} becomes a condition. It is true
// where the statement sees everything that a route may still need.
func (s Schema) cleanSQL(statement string, shard int) string {
	proof := s.LogSQL(seesAllRowsSQL+" AND "+ownsAllRowsSQL, shard)
	for _, table := range stateTables {
		proof += " AND NOT row_security_active('" + quoteLiteral(s.Table(table)) + "')"
	}
	return s.LogSQL(strings.ReplaceAll(statement, "{proven}", proof), shard)
}

// logLiteral returns the message table's name as an SQL literal, which functions take.
func (s Schema) logLiteral(shard int) string { return "'" + quoteLiteral(s.Log(shard)) + "'" }

// Isolation returns the isolation level of statements outside an explicit transaction, in the
// session that runs the query.
func Isolation(ctx context.Context, db Querier) (level string, err error) {
	err = db.QueryRow(ctx, `SELECT current_setting('transaction_isolation')`).Scan(&level)
	return level, err
}

// changedSQL is true if a statement would not see everything in some of the tables, or if some
// message tables do not have these OIDs any more.
const changedSQL = `SELECT EXISTS (SELECT FROM unnest($3::text[]) AS t (name) WHERE row_security_active(t.name))
	OR EXISTS (SELECT FROM unnest($1::text[], $2::bigint[]) AS l (name, id) WHERE to_regclass(l.name)::oid::bigint IS DISTINCT FROM l.id
	OR row_security_active(l.id::oid) OR EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = l.id::oid)
	OR EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = l.id::oid))`

// Changed reports whether anything keeps this role from seeing all rows of these message tables, or
// of the tables that hold the routes' state. logs maps each shard to the OID that its message table
// had when its lease was acquired. [Inspect] reports what has changed.
func Changed(ctx context.Context, db Querier, schema Schema, logs map[int]uint32) (changed bool, err error) {
	names, ids := make([]string, 0, len(logs)), make([]int64, 0, len(logs))
	for shard, id := range logs {
		names, ids = append(names, schema.Log(shard)), append(ids, int64(id))
	}
	state := make([]string, len(stateTables))
	for i, table := range stateTables {
		state[i] = schema.Table(table)
	}
	if err := db.QueryRow(ctx, changedSQL, names, ids, state).Scan(&changed); err != nil {
		return false, fmt.Errorf("check whether the message tables have changed: %w", err)
	}
	return changed, nil
}

// soundTableSQL returns the OID of a message table if tableSQL would show no problem. The server
// plans it several times faster.
const soundTableSQL = `SELECT oid::bigint FROM pg_catalog.pg_class WHERE oid = to_regclass($1) AND relkind = 'r' AND NOT row_security_active(oid)
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = to_regclass($1))
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = to_regclass($1))`

// tableSQL describes a shard's message table. The sequence still belongs to the table that a
// migration created for the messages, whatever that table is called now. Every role may read the
// names of subscriptions in pg_stat_subscription. Not every role may read pg_subscription.
const tableSQL = `SELECT c.oid::bigint, c.relkind::text, row_security_active(c.oid),
		(SELECT format('%I.%I', n.nspname, t.relname) FROM pg_catalog.pg_depend AS d JOIN pg_catalog.pg_class AS t ON t.oid = d.refobjid
			JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
			WHERE d.classid = 'pg_catalog.pg_class'::regclass AND d.objid = to_regclass({seqname}) AND d.refclassid = d.classid AND d.refobjsubid > 0 AND d.deptype = 'a' AND t.oid <> c.oid LIMIT 1),
		ARRAY(SELECT format('%I.%I', n.nspname, t.relname) FROM pg_catalog.pg_inherits AS i JOIN pg_catalog.pg_class AS t ON t.oid = i.inhrelid
			JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace WHERE i.inhparent = c.oid ORDER BY 1),
		ARRAY(SELECT coalesce((SELECT min(v.subname::text) FROM pg_catalog.pg_stat_subscription AS v WHERE v.subid = r.srsubid), r.srsubid::text)
			FROM pg_catalog.pg_subscription_rel AS r WHERE r.srrelid = c.oid ORDER BY 1)
	FROM pg_catalog.pg_class AS c WHERE c.oid = to_regclass({logname})`

// inspectTable looks for anything that would keep a relay with this role from seeing all messages
// of a shard. id is the OID of the message table.
func inspectTable(ctx context.Context, db Querier, schema Schema, shard int) (id uint32, problems []admin.Damage, err error) {
	var number int64
	var kind string
	var hidden bool
	var original *string
	var children, subscriptions []string
	if err = db.QueryRow(ctx, soundTableSQL, schema.Log(shard)).Scan(&number); err == nil {
		return uint32(number), nil, nil
	}
	if errors.Is(err, pgx.ErrNoRows) {
		err = db.QueryRow(ctx, schema.LogSQL(tableSQL, shard)).Scan(&number, &kind, &hidden, &original, &children, &subscriptions)
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, nil, fmt.Errorf("%w: table %s is missing", ErrNoSchema, schema.Log(shard))
	}
	if err != nil {
		return 0, nil, fmt.Errorf("inspect the message table of shard %d: %w", shard, err)
	}
	table := schema.messageTable(shard)
	if kind != "r" {
		problems = append(problems, table.Replaced(kindName(kind), schema.renameBackScript(shard, kind, original, children)))
	}
	if hidden {
		problems = append(problems, table.RowsHidden())
	}
	if kind == "r" {
		for _, child := range children {
			script := fmt.Sprintf("%s; ALTER TABLE %s NO INHERIT %s; %s; COMMIT", pgtx.BeginScript, child, table.Name, copyMessagesSQL(child, table.Name))
			problems = append(problems, table.Inherited(child, script))
		}
	}
	for _, name := range subscriptions {
		problems = append(problems, table.Subscribed(name, pgx.Identifier{name}.Sanitize(), schema.Quoted()))
	}
	return uint32(number), problems, nil
}

// copyMessagesSQL returns a statement that copies the messages which only the first table has. Without
// it, relays would take their numbers for rolled back. It fails if two messages have the same number.
func copyMessagesSQL(from, to string) string {
	const columns = "seq, xid, id, created_at, not_before, expires, topic, key, type, content_type, headers, payload"
	return fmt.Sprintf("INSERT INTO %[2]s (%[3]s) SELECT %[3]s FROM %[1]s AS m WHERE NOT EXISTS (SELECT FROM ONLY %[2]s WHERE seq = m.seq AND id = m.id)", from, to, columns)
}

// renameBackScript returns the script that gives the table of messages its name back, with the messages
// that were enqueued meanwhile. partitions are those of the table that has the name now.
func (s Schema) renameBackScript(shard int, kind string, original *string, partitions []string) string {
	what := "TABLE"
	switch kind {
	case "v":
		what = "VIEW"
	case "m":
		what = "MATERIALIZED VIEW"
	case "f":
		what = "FOREIGN TABLE"
	}
	away := fmt.Sprintf("ALTER %s %s RENAME TO %s", what, s.Log(shard), pgx.Identifier{LogName(shard) + "_other"}.Sanitize())
	if original == nil {
		return away
	}
	steps := []string{pgtx.BeginScript, away}
	other := s.Table(LogName(shard) + "_other")
	if kind == "p" && slices.Contains(partitions, *original) {
		steps = append(steps, "ALTER TABLE "+other+" DETACH PARTITION "+*original)
	}
	if kind != "m" { // nobody can enqueue into a materialized view
		steps = append(steps, copyMessagesSQL(other, *original))
	}
	return fmt.Sprintf("%s; ALTER TABLE %s RENAME TO %s; COMMIT", strings.Join(steps, "; "), *original, pgx.Identifier{LogName(shard)}.Sanitize())
}

// kindName says in words what a value of pg_class.relkind means.
func kindName(kind string) string {
	if name, ok := map[string]string{"v": "a view", "m": "a materialized view", "f": "a foreign table", "p": "a partitioned table"}[kind]; ok {
		return name
	}
	return "a relation of another kind (" + kind + ")"
}

// stoppingError returns an error with all problems that stop a relay, or nil if there are none.
func stoppingError(problems []admin.Damage) error {
	var texts []string
	for _, p := range problems {
		if p.Stops {
			texts = append(texts, problemText(p))
		}
	}
	if texts == nil || planted.Is(planted.HiddenIsDead) {
		return nil
	}
	return &storage.ShardError{Err: errors.New(strings.Join(texts, "; "))}
}

// ErrStandby means that the server is a standby. A relay cannot write there, and would treat every
// message that the standby has not replayed yet as rolled back.
var ErrStandby = errors.New("the database is a standby, but Postrider needs the primary")

// serverSQL also returns the first table in which a policy hides rows from the session.
const serverSQL = `SELECT pg_is_in_recovery(), (SELECT min(relname::text) FROM pg_catalog.pg_class
	WHERE relnamespace = $1::text::regnamespace AND relrowsecurity AND row_security_active(oid))`

// CheckServer returns an error if a relay cannot trust what it reads on this server. On a standby
// the error is ErrStandby. It also fails if a row-level security policy hides rows of any table
// from this role, because a message that the role cannot see counts as rolled back.
func CheckServer(ctx context.Context, db Querier, schema Schema) error {
	return schema.scanServer(db.QueryRow(ctx, serverSQL, schema.Quoted()))
}

func (s Schema) scanServer(row pgx.Row) error {
	var standby bool
	var hidden *string
	if err := row.Scan(&standby, &hidden); err != nil {
		return fmt.Errorf("check whether this role sees all rows: %w", err)
	}
	if standby {
		return ErrStandby
	}
	if hidden != nil {
		return fmt.Errorf("row level security hides rows of table %[1]s from this role, so relays can miss messages: run ALTER TABLE %[1]s DISABLE ROW LEVEL SECURITY, or give the role BYPASSRLS",
			s.Table(*hidden))
	}
	return nil
}
