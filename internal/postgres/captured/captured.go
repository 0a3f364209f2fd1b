// Package captured is what backfill, relays, status and doctor know about the tables that the SQL
// function capture watches. Migration 0013 of package postgres defines that function and its records.
package captured

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
)

// Table is a captured table.
type Table struct {
	// Name begins the names of the generated objects.
	Name string
	// Source is the table's present name in SQL, with its schema. It is empty if the table was dropped,
	// or if nothing is left of the capture but its record.
	Source string
	OID    uint32
	Topic  string
	// Key and Columns are the fields of the payload: the names that the columns had at the last call of capture.
	Key     []string
	Columns []string
	// Fault has a Why if changes make no messages or have made none, or if writes fail.
	Fault adopted.Fault
	// Gap says how the partitions have changed since the last call of capture. It continues a sentence
	// that begins with the table. The rows that came or went with them got no message.
	Gap string
	// Unrecorded means that meta has no copy of the record, because the capture came from a dump without that row.
	Unrecorded bool

	record record
	home   string // the schema of the generated objects, or empty if they are gone
	// present has the present names of the columns that still exist, by their position in Key and Columns, from 1.
	present      map[int]string
	primaryKey   []string // the table's present one
	tableColumns []string // all its present columns
	replaced     bool     // another table has the captured name
	restored     bool     // the table or a partition, without Postrider's tables
	attached     attached
}

// attached describes the partitions at the last call of capture. It is empty if there were none.
type attached struct {
	Triggers []uint32 `json:"triggers"` // the oids of their row triggers
	// Names has the schema and the name of each partition, by its trigger's oid. It is nil in a record of 0.7.0 or earlier.
	Names map[uint32][2]string `json:"names"`
	// WrittenBy is the transaction that has written Triggers into this database.
	WrittenBy int64 `json:"written_by"`
}

// field is a field of the payload.
type field struct {
	name    string
	column  string // the present name of its column, or "" if that was dropped
	swapped bool   // another column has the field's name
}

// fields returns those of Key and Columns.
func (t *Table) fields() (all []field) {
	for i, name := range slices.Concat(t.Key, t.Columns) {
		column := t.present[i+1]
		all = append(all, field{name: name, column: column, swapped: column != name && slices.Contains(t.tableColumns, name)})
	}
	return all
}

// record is what capture has saved. Later versions must be able to read it.
type record struct {
	Outbox     string   `json:"outbox"` // Postrider's schema
	Table      string   `json:"table"`  // the name in SQL under which the table was captured
	Topic      string   `json:"topic"`
	Key        []string `json:"key"`
	Columns    []string `json:"columns"`
	Partitions int      `json:"partitions"`
	Version    int      `json:"version"` // 0 for the first trigger, which needs a sequence of its own
}

const (
	readsMetaSQL = `SELECT has_table_privilege($1::text, 'SELECT')`

	listSQL = `WITH listed AS (SELECT * FROM %[1]s.capture_list())
		SELECT name, home, coalesce(c.oid, 0), coalesce(c.relnamespace::regnamespace::text || '.' || quote_ident(c.relname), ''), record, present, %[2]s, %[3]s, %[4]s
		FROM listed LEFT JOIN pg_catalog.pg_class AS c ON c.oid = source`

	// restoredSQL tells whether the table was restored without Postrider's tables. Its oid then differs from
	// that in the record's copy. It also differs in two harmless cases:
	//
	//   - A full restore, or a later pg_upgrade, has created all objects again. Functions then have lower oids than
	//     constraints. The table's own oid does not show that, because pg_upgrade keeps it.
	//   - A data-only restore or a subscription has written the copy soon after the table was created, taken to
	//     be within 2^26 transactions. Their ids wrap around.
	//
	// The CASE guards the cast of other rows.
	restoredSQL = `EXISTS (SELECT FROM %s.meta AS m, pg_catalog.pg_constraint AS k, pg_catalog.pg_proc AS p, pg_catalog.pg_attribute AS created
		WHERE m.name = listed.name AND conrelid = m.tableoid AND contype = 'p' AND attrelid = source AND attname = 'ctid'
			AND proname = (listed.name || '_key')::name AND proargtypes[0] = c.reltype
			AND CASE WHEN m.name = listed.name THEN m.value::jsonb ->> 'oid' <> source::text END AND p.oid > k.oid
			AND (m.xmin::text::bigint - created.xmin::text::bigint) & (2^32 - 1)::bigint > 2^26)`

	unrecordedSQL = `name NOT IN (SELECT m.name FROM %s.meta AS m)`

	attachedSQL = `(SELECT jsonb_build_object('triggers', m.value::jsonb, 'written_by', m.xmin::text::bigint,
			'names', (SELECT n.value::jsonb FROM %[1]s.meta AS n WHERE n.name = 'partition_names_' || listed.name))::text
		FROM %[1]s.meta AS m WHERE m.name = 'partitions_' || listed.name)`

	// lostSQL finds the captures of which only the copy of the record is left.
	lostSQL = ` UNION ALL SELECT name, '', 0, '', value, NULL, false, false, NULL FROM %[1]s.meta
		WHERE starts_with(name, 'postrider_capture_') AND name NOT IN (SELECT name FROM listed)`
)

// All returns the tables that are captured into Postrider's schema, with their faults. It waits for no
// lock on them, and needs no privilege on them. The number of its statements does not depend on theirs.
func All(ctx context.Context, db adopted.Querier, schema string) ([]*Table, error) {
	all, err := list(ctx, db, schema)
	if err != nil {
		return nil, fmt.Errorf("read which tables are captured: %w", err)
	}
	if len(all) == 0 {
		return nil, nil
	}
	if err := check(ctx, db, all); err != nil {
		return nil, fmt.Errorf("check the captured tables: %w", err)
	}
	return all, nil
}

func list(ctx context.Context, db adopted.Querier, schema string) ([]*Table, error) {
	quoted := pgx.Identifier{schema}.Sanitize()
	var readsMeta bool
	err := db.QueryRow(ctx, readsMetaSQL, quoted+".meta").Scan(&readsMeta)
	if err != nil {
		return nil, err
	}
	query := fmt.Sprintf(listSQL, quoted, "false", "false", "NULL::text")
	if readsMeta {
		query = fmt.Sprintf(listSQL+lostSQL, quoted, fmt.Sprintf(restoredSQL, quoted), fmt.Sprintf(unrecordedSQL, quoted), fmt.Sprintf(attachedSQL, quoted))
	}
	var all []*Table
	var row Table
	var text string
	var present, attached []byte
	rows, _ := db.Query(ctx, query+" ORDER BY 1")
	_, err = pgx.ForEachRow(rows, []any{&row.Name, &row.home, &row.OID, &row.Source, &text, &present, &row.restored, &row.Unrecorded, &attached}, func() error {
		t := row
		// Any role can give a function such a name. That must not make status fail.
		if json.Unmarshal([]byte(text), &t.record) == nil && t.record.Outbox == schema {
			t.Topic, t.Key, t.Columns = t.record.Topic, t.record.Key, t.record.Columns
			_ = json.Unmarshal(present, &t.present)   // it is NULL if no column is left
			_ = json.Unmarshal(attached, &t.attached) // it is NULL without partitions
			all = append(all, &t)
		}
		return nil
	})
	return all, err
}

func (t *Table) object(part string) string {
	return pgx.Identifier{t.home, t.Name + "_" + part}.Sanitize()
}

// SendFunction returns the name in SQL of the function (row, type text, topic text, headers json) that
// enqueues the present state of a row as the trigger would. The caller must have locked the row. A NULL
// topic means Topic. The function returns the message's id, or NULL if the row is gone.
func (t *Table) SendFunction() string { return t.object("send") }

// Backfills returns the rows that unfinished backfills have sent, by Table.Name and topic. It returns
// nothing if the role may not read them.
func Backfills(ctx context.Context, db adopted.Querier, schema string) (sent map[string]map[string]int64, err error) {
	positions := pgx.Identifier{schema, "backfill"}.Sanitize()
	var mayRead bool
	err = db.QueryRow(ctx, `SELECT has_table_privilege($1::text, 'SELECT')`, positions).Scan(&mayRead)
	if err != nil || !mayRead {
		return nil, err
	}
	err = db.QueryRow(ctx, `SELECT jsonb_object_agg(capture, topics)
		FROM (SELECT capture, jsonb_object_agg(topic, sent) AS topics FROM `+positions+` GROUP BY capture) AS unfinished`).Scan(&sent)
	return sent, err
}
