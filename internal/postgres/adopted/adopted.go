// Package adopted is what relays, status and doctor know about the tables that `postrider adopt`
// has taken over. Package adopt creates the records and the functions that this package uses.
package adopted

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Prefix begins the name of each record in the table meta, and of all objects of an adoption.
const Prefix = "adopted_"

// IDHeader is the header with the id of a row whose id column does not have the type uuid.
const IDHeader = "outbox-id"

// Version is that of the functions which `postrider adopt` creates. The first ones had version 0.
const Version = 2

// RandomIDs is the first Version that gives a message a random id if its row has no UUID.
const RandomIDs = 2

// Stage says how far an adoption is.
type Stage string

const (
	Overlap  Stage = "overlap"  // the trigger enqueues, the route is paused, and the old relay sends
	Moving   Stage = "moving"   // new rows wait until the older ones are enqueued
	Switched Stage = "switched" // Postrider sends
	Undoing  Stage = "undoing"  // the trigger is gone, and the route sends its last messages
)

// Table is an adopted table. Its record is a row of meta, which every relay may read and only the
// owner may change. Later versions must be able to read the record.
type Table struct {
	Schema string `json:"-"` // Postrider's schema
	Name   string `json:"-"` // the name of the record
	// Source is the table's present name in SQL. It is empty if somebody has dropped the table.
	Source string `json:"-"`
	OID    uint32 `json:"-"`
	// Salted means that the id column does not have the type uuid.
	Salted bool   `json:"-"`
	bare   string // Source without schema and quotes

	Route string `json:"route"`
	Stage Stage  `json:"stage"`
	// Version is that of the table's functions.
	Version int `json:"version,omitempty"`
	// HasStatus means that the table shows which rows are not sent.
	HasStatus bool `json:"has_status,omitempty"`
	// CanMark means that the function mark exists. RelayMarks means that relays call it.
	CanMark    bool `json:"can_mark,omitempty"`
	RelayMarks bool `json:"relay_marks,omitempty"`
	// AtCommit means that the trigger reads each row again when its transaction commits.
	AtCommit bool `json:"at_commit,omitempty"`
	// Virtual means that the trigger computes virtual generated columns, because the mapping reads one.
	Virtual bool `json:"virtual,omitempty"`
	// Slot and Publication are Debezium's. They are empty for other layouts.
	Slot        string `json:"slot,omitempty"`
	Publication string `json:"publication,omitempty"`
	// LSN is the end of the write-ahead log when the trigger was created. Only Debezium's layout needs it.
	LSN string `json:"lsn,omitempty"`
	// Watched is the name in SQL under which the table was adopted. The first records lack it.
	Watched string `json:"table,omitempty"`
	// Topic is the topic of all messages. It is empty if it comes from a column, and before 0.4.0.
	Topic string `json:"topic,omitempty"`
	// Columns are the names that the columns of the function read had when it was created, in the table's
	// order. The first records lack them.
	Columns []string `json:"columns,omitempty"`
	// Options belong to package adopt. The first records lack them.
	Options json.RawMessage `json:"options,omitempty"`
	// Partitioned means that the trigger recognizes a row that an UPDATE moves to another partition.
	Partitioned bool `json:"partitioned,omitempty"`
	// Repaired means that a move takes only the rows that the trigger has missed.
	Repaired bool `json:"repaired,omitempty"`
	// Rebuilt means that the repair has replaced the functions.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// TriggerStayed means that the repair replaces functions under a trigger that has seen each row. A stored
	// message then belongs to the row with its id, even if the new functions read other values.
	TriggerStayed bool `json:"trigger_stayed,omitempty"`
}

// Object returns the name in SQL of one of the adoption's functions, tables or types.
func (t *Table) Object(part string) string {
	return pgx.Identifier{t.Schema, t.Name + "_" + part}.Sanitize()
}

// Trigger returns the name of the trigger.
func (t *Table) Trigger() string { return "postrider_" + t.Name }

// Command returns the words after "postrider" of a command about this table.
func (t *Table) Command(flags string) string {
	return "adopt --table " + cmdline.Quote(t.Source) + " " + flags
}

// RemoveSQL returns the statements that remove the trigger, the functions and the record.
func (t *Table) RemoveSQL() string {
	functions := t.Object("json") + "(text), " + t.Object("json") + "(bytea)"
	for _, part := range []string{"trigger", "again", "take", "read", "salt", "mark", "attached", "text", "utf8", "headers", "claim", "here", "place"} {
		functions += ", " + t.Object(part)
	}
	return fmt.Sprintf("DROP FUNCTION IF EXISTS %s CASCADE; DROP TYPE %s; DROP TABLE IF EXISTS %s, %s; DROP SEQUENCE IF EXISTS %s, %s; DELETE FROM %s WHERE name = '%s'",
		functions, t.Object("message"), t.Object("ids"), t.Object("moved"), t.Object("last"), t.Object("skipped"), pgx.Identifier{t.Schema, "meta"}.Sanitize(), t.Name)
}

// Querier is a connection, a pool or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// sourceSQL finds the table by the argument of its function. That also works after the table was
// renamed or restored.
const sourceSQL = `SELECT coalesce(min(c.oid), 0), coalesce(min(c.relnamespace::regnamespace::text || '.' || quote_ident(c.relname)), ''), coalesce(min(c.relname::text), ''),
		to_regproc($2) IS NOT NULL
	FROM pg_catalog.pg_proc AS p JOIN pg_catalog.pg_class AS c ON c.reltype = p.proargtypes[0] WHERE p.oid = to_regproc($1)`

// All returns the adopted tables of Postrider's schema.
func All(ctx context.Context, db Querier, schema string) ([]*Table, error) {
	rows, _ := db.Query(ctx, `SELECT name, value FROM `+pgx.Identifier{schema, "meta"}.Sanitize()+` WHERE starts_with(name, $1) ORDER BY name`, Prefix)
	all, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*Table, error) {
		t, record := &Table{Schema: schema}, ""
		if err := row.Scan(&t.Name, &record); err != nil {
			return nil, err
		}
		return t, json.Unmarshal([]byte(record), t)
	})
	for i := 0; err == nil && i < len(all); i++ {
		err = db.QueryRow(ctx, sourceSQL, all[i].Object("read"), all[i].Object("salt")).Scan(&all[i].OID, &all[i].Source, &all[i].bare, &all[i].Salted)
	}
	if err != nil {
		return nil, fmt.Errorf("read which tables are adopted: %w", err)
	}
	return all, nil
}

// Find returns the table of All whose messages the route sends, or nil.
func Find(all []*Table, route string) *Table {
	for _, t := range all {
		if t.Route == route && t.Source != "" {
			return t
		}
	}
	return nil
}

// RepeatsIDs reports whether the trigger gives two rows with the same id the same message id, although it is no UUID.
func (t *Table) RepeatsIDs() bool { return t.Salted && t.Version < RandomIDs }

// connectorHint is a comment for a command that recreates the functions. They show a column mapping,
// but not the options of a connector.
func (t *Table) connectorHint() string {
	if t.Slot != "" && t.Options == nil {
		return "add the original --from-debezium, if any"
	}
	return ""
}

// AgainCommand returns the command that replaces the functions of an older version.
func (t *Table) AgainCommand() phrase.Step {
	return phrase.Run(t.Command("--again --yes"), t.connectorHint())
}
