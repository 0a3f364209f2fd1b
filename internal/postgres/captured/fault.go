package captured

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
)

// These queries read only the catalog, and resolve no name, which would need USAGE on its schema.
// factsSQL runs the others for each capture t. $2 is their number, for the planner's estimate.
const (
	factsSQL = `WITH t AS (SELECT * FROM ROWS FROM (jsonb_to_recordset($1::text::jsonb) AS (source oid, name text, home text, captured_as text, partitions int, version int,
			triggers oid[], names jsonb, written_by bigint))
			WITH ORDINALITY LIMIT $2)
		SELECT (` + namedSQL + `), (parse_ident(captured_as))[1], ARRAY(` + primaryKeySQL + `), ARRAY(` + columnsSQL + `),
			coalesce((` + tableFaultSQL + `), ''), (` + gapSQL + `), coalesce((` + attachedAgainSQL + `), '')
		FROM t ORDER BY ordinality`

	// namedSQL finds the table that now has the captured name.
	namedSQL = `SELECT coalesce(min(c.oid), 0) FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
		WHERE nspname = (parse_ident(t.captured_as))[1]::name AND relname = (parse_ident(t.captured_as))[2]::name AND relkind IN ('r', 'p')`

	primaryKeySQL = `SELECT attname::text FROM pg_catalog.pg_constraint, unnest(conkey) WITH ORDINALITY AS k (number, n), pg_catalog.pg_attribute
		WHERE conrelid = t.source AND contype = 'p' AND attrelid = conrelid AND attnum = number ORDER BY n`

	columnsSQL = `SELECT attname::text FROM pg_catalog.pg_attribute WHERE attrelid = t.source AND attnum > 0 AND NOT attisdropped`

	// The LIMIT in treeSQL keeps PostgreSQL from reading all of pg_class for each capture.
	treeSQL = `WITH RECURSIVE tree (relation) AS (SELECT t.source UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = relation),
		member AS (SELECT c.*, (SELECT tgenabled FROM pg_catalog.pg_trigger WHERE tgrelid = c.oid AND tgname = (t.name || '_truncate')::name) AS on_truncate
			FROM tree, LATERAL (SELECT * FROM pg_catalog.pg_class WHERE oid = relation LIMIT 1) AS c)`

	// tableFaultSQL returns the first change of the table that capture would have refused or has to follow.
	tableFaultSQL = treeSQL + `,
		generated AS (SELECT p.* FROM pg_catalog.pg_proc AS p JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
			WHERE nspname = t.home::name AND proname IN ((t.name || '_key')::name, (t.name || '_trigger')::name)),
		key AS (SELECT array_agg(refobjsubid::int2) AS columns FROM pg_catalog.pg_depend JOIN generated AS p ON p.oid = objid
			WHERE classid = 'pg_catalog.pg_proc'::regclass AND refobjid = t.source AND refobjsubid > 0)
		SELECT why FROM (
			SELECT 0, 'has lost the sequence ' || t.name || '_last, so writes fail' WHERE t.version = 0 AND NOT EXISTS (SELECT FROM pg_catalog.pg_class
				WHERE relname = (t.name || '_last')::name AND relnamespace IN (SELECT pronamespace FROM generated))
			UNION ALL SELECT 1, 'no longer has the primary key that it was captured with' FROM key WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_constraint
				WHERE conrelid = t.source AND contype = 'p' AND NOT condeferrable AND conkey @> columns AND conkey <@ columns)
			UNION ALL SELECT 2, 'has a trigger that still runs as its former owner ' || proowner::regrole FROM member AS c, generated
				WHERE c.oid = t.source AND NOT pg_has_role(proowner, relowner, 'USAGE')
			UNION ALL SELECT 3, 'forces row security on its owner, so writes fail' FROM member AS c JOIN pg_catalog.pg_roles AS r ON r.oid = relowner
				WHERE c.oid = t.source AND relrowsecurity AND relforcerowsecurity AND NOT rolsuper AND NOT rolbypassrls
			UNION ALL SELECT 4, 'can lose rows without a message, because ' || oid::regclass || ' is unlogged' FROM member WHERE relpersistence <> 'p'
			UNION ALL SELECT 5, 'has lost its trigger for TRUNCATE' FROM member WHERE oid = t.source AND on_truncate IS NULL
			UNION ALL SELECT 6, 'has a trigger for TRUNCATE that is not set to ` + adopted.EnableAlways + `' || CASE WHEN oid = t.source THEN '' ELSE ' on ' || oid::regclass END
				FROM member WHERE on_truncate <> 'A'
		) AS fault (step, why) ORDER BY step, length(why), why LIMIT 1`

	// gapSQL compares the partitions with those that capture has given a trigger for TRUNCATE.
	gapSQL = treeSQL + `
		SELECT CASE WHEN count(on_truncate) < t.partitions THEN 'has lost a partition since it was captured'
			WHEN count(on_truncate) < count(*) THEN 'has the new partition ' || min(oid::regclass::text) FILTER (WHERE on_truncate IS NULL) ELSE '' END
		FROM member WHERE oid <> t.source AND relispartition AND relkind = 'r'`

	// attachedAgainSQL finds a partition that capture knew, and that was attached after its last call. It has a
	// row trigger that is not recorded. capture knew it if it has the trigger for TRUNCATE, or the name of a
	// recorded partition that is gone. The oids of the triggers also differ in two harmless cases:
	//
	//   - A full restore or pg_upgrade has created them in one statement with that of the table.
	//   - A data-only restore or a subscription has written the record after the partition was attached; see restoredSQL.
	attachedAgainSQL = treeSQL + `,
		row_trigger AS (SELECT g.oid, tgrelid, on_truncate, jsonb_build_array(nspname, relname) AS name, d.xmin::text::bigint AS created_by FROM member AS c
			JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
			JOIN pg_catalog.pg_trigger AS g ON tgrelid = c.oid AND tgname = t.name::name
			JOIN pg_catalog.pg_depend AS d ON classid = 'pg_catalog.pg_trigger'::regclass AND objid = g.oid
				AND refclassid = 'pg_catalog.pg_proc'::regclass AND refobjid = tgfoid
			WHERE t.triggers IS NOT NULL),
		gone AS (SELECT value AS name FROM jsonb_each(t.names) WHERE key::oid NOT IN (SELECT oid FROM row_trigger))
		SELECT min(tgrelid::regclass::text) FROM row_trigger
		WHERE oid NOT IN (SELECT unnest(t.triggers)) AND (on_truncate IS NOT NULL OR name IN (TABLE gone))
			AND created_by <> (SELECT created_by FROM row_trigger WHERE tgrelid = t.source LIMIT 1)
			AND (t.written_by - created_by) & (2^32 - 1)::bigint NOT BETWEEN 1 AND 2^26`
)

// facts are a row of factsSQL.
type facts struct {
	Named      uint32 // the table that has the captured name, or 0
	Schema     string // of the captured name
	PrimaryKey []string
	Columns    []string
	Fault      string
	Gap        string
	// AttachedAgain is a partition that was restored, or detached and attached.
	AttachedAgain string
}

// MissesOnlyReplicaWrites reports whether ordinary writes make messages in spite of the table's fault.
func (t *Table) MissesOnlyReplicaWrites() bool {
	return strings.Contains(t.Fault.Why, adopted.EnableAlways)
}

// check sets Fault and Gap, with two statements for any number of tables.
func check(ctx context.Context, db adopted.Querier, all []*Table) error {
	var captures []map[string]any
	var triggers []adopted.Trigger
	for _, t := range all {
		captures = append(captures, map[string]any{
			"source": t.OID, "name": t.Name, "home": t.home, "captured_as": t.record.Table, "partitions": t.record.Partitions, "version": t.record.Version,
			"triggers": t.attached.Triggers, "names": t.attached.Names, "written_by": t.attached.WrittenBy,
		})
		triggers = append(triggers, t.trigger())
	}
	list, err := json.Marshal(captures)
	if err != nil {
		return err
	}
	rows, _ := db.Query(ctx, factsSQL, string(list), len(all))
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[facts])
	if err != nil {
		return err
	}
	obstacles, err := adopted.Obstacles(ctx, db, triggers...)
	if err != nil {
		return err
	}
	for i, t := range all {
		t.judge(found[i], obstacles[i].Why)
	}
	return nil
}

func (t *Table) trigger() adopted.Trigger {
	trigger := adopted.Trigger{Table: t.OID, Outbox: t.record.Outbox, Events: adopted.AfterChange, Body: `_read[(]NEW[)]`}
	if t.Source == "" { // its functions may have no schema
		return trigger
	}
	for _, part := range []string{"trigger", "key", "deleted", "same", "read", "send"} {
		trigger.Functions = append(trigger.Functions, t.object(part))
	}
	return trigger
}

// judge chooses the fault. The application knows only the table's name, but a trigger stays with its
// table if that is renamed. So the table that has the captured name comes first.
func (t *Table) judge(is facts, obstacle string) {
	f := &t.Fault
	f.Name = t.Source
	if is.Named != 0 {
		f.Name = t.record.Table
	}
	if f.Name == "" {
		f.Why = "was dropped"
		return
	}
	f.Renamed = is.Named == 0
	t.replaced = is.Named != 0 && is.Named != t.OID
	t.primaryKey, t.tableColumns = is.PrimaryKey, is.Columns
	switch {
	case t.Source == "":
		f.Why = "has lost its trigger and functions"
	case t.replaced:
		f.Why = "was replaced, and the trigger is still on the old table " + t.Source
	case is.Schema != t.home:
		f.Why = "has a trigger whose schema was renamed, so writes fail"
	default:
		f.Why = cmp.Or(t.swapFault(), obstacle, is.Fault)
	}
	if f.Why == "" && t.restored {
		f.Why = "was restored without Postrider's tables, which sends no messages"
	}
	if f.Why == "" && is.AttachedAgain != "" {
		f.Why = "has the partition " + is.AttachedAgain + ", which was restored or attached again without messages"
	}
	t.restored = t.restored || is.AttachedAgain != ""
	if f.Why != "" {
		return
	}
	t.Gap = is.Gap
	for _, field := range t.fields() {
		if field.column != field.name {
			f.RenamedColumns = append(f.RenamedColumns, field.column)
		}
	}
}

// swapFault reports the first field whose column has passed its name on to another column. The trigger
// follows the column, and the application the name.
func (t *Table) swapFault() string {
	for _, f := range t.fields() {
		if f.swapped && f.column != "" {
			return "still sends the column " + f.column + " as the field " + f.name + ", although another column now has that name"
		}
	}
	return ""
}

// CapturedAs returns the name in SQL under which the table was captured.
func (t *Table) CapturedAs() string { return t.record.Table }

// routesSQL gives each route the last of the faults $2 whose topic in $1 it sends.
const routesSQL = `SELECT coalesce(jsonb_object_agg(route, fault ORDER BY place), '{}')
	FROM (SELECT DISTINCT route, topics FROM %[1]s.cursor) AS r
	JOIN unnest($1::text[], $2::text[]) WITH ORDINALITY AS broken (topic, fault, place) ON %[1]s.takes_topic(topics, topic)`

// Broken returns the fault of a captured table for each route that sends the topic of a broken one.
func Broken(ctx context.Context, db adopted.Querier, schema string) (map[string]string, error) {
	all, err := All(ctx, db, schema)
	if err != nil {
		return nil, err
	}
	var topics, faults []string
	for _, t := range all {
		if t.Fault.Why != "" {
			topics = append(topics, t.Topic)
			faults = append(faults, "table "+cmp.Or(t.Fault.Name, t.CapturedAs())+" "+t.Fault.Why)
		}
	}
	broken := map[string]string{}
	if len(faults) == 0 {
		return broken, nil
	}
	if err := db.QueryRow(ctx, fmt.Sprintf(routesSQL, pgx.Identifier{schema}.Sanitize()), topics, faults).Scan(&broken); err != nil {
		return nil, fmt.Errorf("find the routes of the captured tables: %w", err)
	}
	return broken, nil
}
