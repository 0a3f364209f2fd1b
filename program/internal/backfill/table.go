package backfill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

// Table is a captured table.
type Table struct {
	Name  string // in SQL, with its schema
	Topic string // of its live messages
	// Denied is the error for a role that may call Plan, but not Run.
	Denied *advice.Failure

	db        *pgxpool.Pool
	waiting   func(what string)
	positions string // the table backfill
	id        string // names the capture there
	send      string // the function that enqueues a row
	key       []keyColumn
	// version changes with the primary key, and whenever the capture is replaced or disabled. Rows that
	// were sent before may then be out of date.
	version string
}

type keyColumn struct {
	Name      string
	Type      string // without domains, whose checks an old value may fail
	Operators string // the schema of the operators that the index sorts by
}

// Open checks that the table is captured, and that the role may read it. waiting is called
// repeatedly while a lock holds the backfill up.
func Open(ctx context.Context, db *pgxpool.Pool, schema, name string, waiting func(what string)) (*Table, error) {
	t := &Table{db: db, waiting: waiting, positions: pgx.Identifier{schema, "backfill"}.Sanitize()}
	return t, t.transact(ctx, func(tx pgx.Tx) error {
		c, err := find(ctx, tx, schema, name)
		if err != nil {
			return err
		}
		return t.read(ctx, tx, schema, c)
	})
}

// namedSQL looks in all schemas if the name has none, because the application's search_path is unknown.
const namedSQL = `SELECT ARRAY(SELECT c.oid FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
	WHERE $1::text IN (relname::text, nspname || '.' || relname, quote_ident(relname), format('%I.%I', nspname, relname)))`

func find(ctx context.Context, tx pgx.Tx, schema, name string) (*captured.Table, error) {
	all, err := captured.All(ctx, tx, schema)
	if err != nil {
		return nil, waitingFor("a captured table", err)
	}
	var named []uint32
	if err := tx.QueryRow(ctx, namedSQL, name).Scan(&named); err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(all, func(c *captured.Table) bool { return !slices.Contains(named, c.OID) })
	switch {
	case len(named) == 0:
		return nil, advice.Usage(fmt.Errorf("there is no table %s", display.Safe(name)), "check the database URL and the name, such as products or shop.products")
	case len(found) == 0:
		return nil, advice.Usage(fmt.Errorf("the table %s is not captured", display.Safe(name)),
			"capture it first, with the SQL function "+display.Safe(schema)+".capture: see docs/guide/capture.md")
	case len(found) > 1:
		return nil, advice.Usage(errors.New(display.Safe(name+" can mean "+found[0].Source+" or "+found[1].Source)), "add the schema to the name")
	}
	return found[0], nil
}

const keySQL = `SELECT quote_ident(a.attname), (
		WITH RECURSIVE chain AS (
			SELECT oid, typbasetype FROM pg_type WHERE oid = a.atttypid
			UNION ALL SELECT base.oid, base.typbasetype FROM chain JOIN pg_type AS base ON base.oid = chain.typbasetype)
		SELECT format_type(oid, -1) FROM chain WHERE typbasetype = 0
	), class.opcnamespace::regnamespace::text
	FROM pg_index AS i, unnest(i.indkey::int2[], i.indclass::oid[]) WITH ORDINALITY AS k (attnum, class, place), pg_attribute AS a, pg_opclass AS class
	WHERE i.indrelid = $1 AND i.indisprimary AND a.attrelid = i.indrelid AND a.attnum = k.attnum AND class.oid = k.class
	ORDER BY k.place`

func (t *Table) read(ctx context.Context, tx pgx.Tx, schema string, c *captured.Table) error {
	if c.Fault.Why != "" {
		next := "repair it as the table's owner, and run the backfill again"
		if repair := c.RepairSQL(); len(repair) > 0 {
			next += ": " + cmdline.SQL(strings.Join(repair, "; "))
		}
		why := append([]string{c.Fault.String() + ", so its snapshots could go out of date."}, c.RepairNotes()...)
		return &advice.Failure{Code: advice.ExitFinding, Err: errors.New(display.Safe(strings.TrimSuffix(strings.Join(why, " "), "."))), Next: display.Safe(next)}
	}
	t.Name, t.Topic, t.id, t.send = c.Source, c.Topic, c.Name, c.SendFunction()
	if err := t.checkPrivileges(ctx, tx, schema, c.OID); err != nil {
		return err
	}
	rows, err := tx.Query(ctx, keySQL, c.OID)
	if err != nil {
		return err
	}
	if t.key, err = pgx.CollectRows(rows, pgx.RowToStructByPos[keyColumn]); err != nil {
		return err
	}
	t.version, err = t.readVersion(ctx, tx)
	return err
}

// versionSQL covers the trigger's function, which names the topic and the fields, and the primary key.
// A trigger's xmin shows that it was disabled, even if it is enabled again. The trigger of a partition
// counts only once it was altered, so that a new partition stops no backfill.
const versionSQL = `SELECT encode(sha256(convert_to(concat_ws(' ',
		(SELECT prosrc FROM pg_trigger JOIN pg_proc AS p ON p.oid = tgfoid WHERE tgrelid = root AND tgname = $2::text::name),
		(SELECT string_agg(format('%s:%s', oid, xmin), ' ' ORDER BY oid) FROM pg_trigger AS g
			WHERE starts_with(tgname, $2) AND tgrelid = ANY (root || ARRAY(SELECT relid FROM pg_partition_tree(root)))
				AND (tgrelid = root OR NOT EXISTS (SELECT FROM pg_depend AS d WHERE classid = 'pg_trigger'::regclass AND objid = g.oid AND d.xmin = g.xmin))),
		(SELECT format('%s:%s:%s', indkey, indclass, indcollation) FROM pg_index WHERE indrelid = root AND indisprimary)
	), 'UTF8')), 'hex') FROM CAST($1::text AS regclass) AS root`

func (t *Table) readVersion(ctx context.Context, tx pgx.Tx) (version string, err error) {
	err = tx.QueryRow(ctx, versionSQL, t.Name, t.id).Scan(&version)
	return version, waitingFor("the table "+t.Name, err)
}

// lock locks the table and its partitions, so that nothing waits for them while it holds rows. It
// checks that the capture is still the same.
func (t *Table) lock(ctx context.Context, tx pgx.Tx) error {
	path := []string{"pg_catalog"}
	for _, column := range t.key {
		path = append(path, column.Operators)
	}
	_, err := tx.Exec(ctx, `SELECT FROM `+t.Name+` LIMIT 0 FOR SHARE; SET LOCAL search_path = `+strings.Join(path, ", ")+`, pg_temp`)
	if err != nil {
		return waitingFor("the table "+t.Name, err)
	}
	version, err := t.readVersion(ctx, tx)
	if err == nil && version != t.version {
		return &advice.Failure{Code: advice.ExitFinding, Err: fmt.Errorf("the capture of %s has changed during the backfill", display.Safe(t.Name)),
			Next: "run the same command again. It begins at the first row"}
	}
	return err
}

// missingGrantsSQL lists the statements that give the role what it lacks. PostgreSQL lets only a role
// lock rows that may update one of their columns (PostgreSQL documentation, "SELECT").
const missingGrantsSQL = `SELECT row_security_active(c.oid), has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'),
	ARRAY(SELECT format('GRANT %s TO %I;', what, current_user) FROM (VALUES
		(format('USAGE ON SCHEMA %s', relnamespace::regnamespace), has_schema_privilege(relnamespace, 'USAGE')),
		(format('SELECT ON %s', c.oid::regclass), has_table_privilege(c.oid, 'SELECT')),
		(format('UPDATE (%I) ON %s', (SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = i.indkey[0]), c.oid::regclass),
			has_any_column_privilege(c.oid, 'UPDATE')),
		('postrider_writer', has_any_column_privilege(format('%I.log_0', $2::text), 'INSERT')),
		('postrider_operator', has_table_privilege(format('%I.backfill', $2::text), 'UPDATE'))
	) AS needed (what, has) WHERE NOT has)
	FROM pg_class AS c JOIN pg_index AS i ON i.indrelid = c.oid AND i.indisprimary WHERE c.oid = $1`

func (t *Table) checkPrivileges(ctx context.Context, tx pgx.Tx, schema string, oid uint32) error {
	var hidesRows, mayRead bool
	var grants []string
	if err := tx.QueryRow(ctx, missingGrantsSQL, oid, schema).Scan(&hidesRows, &mayRead, &grants); err != nil {
		return err
	}
	if hidesRows {
		return denied(errors.New("row security can hide rows of "+display.Safe(t.Name)+" from this role"), "connect as the table's owner, or as a role with BYPASSRLS")
	}
	if len(grants) > 0 {
		t.Denied = denied(errors.New("this role lacks privileges for a backfill of "+display.Safe(t.Name)), "have an administrator run: "+cmdline.SQL(strings.Join(grants, " ")))
	}
	if !mayRead {
		return t.Denied
	}
	return nil
}

func denied(err error, next string) *advice.Failure {
	return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: next}
}
