package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/topics"
)

// KindAdopted is the Kind of a Finding about a table that `postrider adopt` has taken over.
const KindAdopted admin.Kind = "adopted"

const (
	adoptedSQL = `SELECT coalesce(has_table_privilege(to_regclass($1), 'SELECT'), false),
		EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = $2::text AND database = current_database() AND NOT active),
		coalesce(CASE WHEN has_sequence_privilege(to_regclass($3), 'SELECT') THEN pg_sequence_last_value(to_regclass($3)) END, 0)`
	refusedRowsSQL = `SELECT count(*), coalesce(min(reason), '') FROM (SELECT reason FROM %s LIMIT %d) AS r`
	maxRefusedRows = 10_000
)

// findAdopted looks for adopted tables whose rows do not all become messages, and for adoptions
// that wait for their next step.
func findAdopted(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	all, err := adopted.All(ctx, tx, schema.Name())
	if err != nil {
		return err
	}
	for _, t := range all {
		found, err := adoptedFindings(ctx, tx, t)
		if err != nil {
			return err
		}
		for _, f := range append(found, wrongRouteFindings(s, t)...) {
			f.Route = t.Route
			s.Found = append(s.Found, f)
		}
	}
	return nil
}

// AdoptedByRoute returns the names of the adopted tables that still exist, by their routes' current names.
func AdoptedByRoute(ctx context.Context, db DB, schema Schema) (map[string]string, error) {
	all, err := adopted.All(ctx, db, schema.Name())
	if len(all) == 0 {
		return nil, err
	}
	names, err := routenames.Read(ctx, Coverage(db, schema))
	if err != nil {
		return nil, err
	}
	tables := map[string]string{}
	for _, t := range all {
		if t.Source != "" {
			tables[names.Current(t.Route)] = t.Source
		}
	}
	return tables, nil
}

// wrongRouteFindings reports routes that send a table's rows while its own route has no relay.
// Usually a relay's --route is missing or misspelled.
func wrongRouteFindings(s *admin.Status, t *adopted.Table) (found []admin.Finding) {
	if own := s.Route(t.Route); own == nil || !own.Orphaned || t.Source == "" {
		return nil
	}
	for i := range s.Routes {
		r := &s.Routes[i]
		matches := slices.Contains(r.Topics, "**") || t.Topic != "" && topics.Match(r.Topics, t.Topic)
		if matches && r.Name != t.Route && !r.Paused && (!r.Orphaned || t.Stage == adopted.Overlap) {
			found = append(found, storefindings.Adopted{Table: t.Source}.WrongRoute(s.Names.Current(t.Route), s.Names.Current(r.Name)))
		}
	}
	return found
}

func adoptedFindings(ctx context.Context, tx pgx.Tx, t *adopted.Table) (found []admin.Finding, err error) {
	fault, err := t.Check(ctx, tx)
	words := storefindings.Adopted{Table: cmp.Or(fault.Name, t.Source)}
	switch {
	case err != nil:
		return nil, err
	case fault.Name == "" && t.Source == "":
		return []admin.Finding{words.Dropped(t.RemoveSQL())}, nil
	case fault.Virtual && t.Stage != adopted.Moving:
		found = append(found, words.EmptyValues(fault.String(), t.RepairCommand(fault)))
	case fault.Swapped != nil && t.Stage != adopted.Moving:
		found = append(found, words.Swapped(fault.String(), t.RepairCommand(fault)))
	case fault.Why != "" && t.Stage != adopted.Moving:
		found = append(found, words.Broken(fault.String(), t.RepairCommand(fault)))
	case fault.RenamedColumns != nil && fault.Why == "": // recording the present names would hide a swap
		var names []string
		for _, column := range fault.Columns {
			names = append(names, Literal(column))
		}
		found = append(found, words.ColumnsRenamed(fault.RenamedColumns, watchSQL(t, "columns", "ARRAY["+strings.Join(names, ", ")+"]")))
	}
	t.Source = words.Table
	refused := t.Object("refused")
	var readable, slotLeft bool
	var skipped int64
	if err := tx.QueryRow(ctx, adoptedSQL, refused, t.Slot, t.Object("skipped")).Scan(&readable, &slotLeft, &skipped); err != nil {
		return nil, err
	}
	switch {
	case t.Stage == adopted.Undoing:
		found = append(found, words.Undoing())
	case t.Stage == adopted.Moving:
		found = append(found, words.Moving())
	case t.Stage == adopted.Overlap:
		found = append(found, words.AwaitsSwitch())
	case slotLeft:
		found = append(found, words.SlotLeft(t.Slot, Literal(t.Slot)))
	}
	if t.RepeatsIDs() && fault.Why == "" && (t.Stage == adopted.Overlap || t.Stage == adopted.Switched) {
		found = append(found, words.RepeatsIDs(t.AgainCommand()))
	}
	if fault.Renamed {
		found = append(found, words.Renamed(watchSQL(t, "table", Literal(t.Source))))
	}
	if skipped > 0 {
		found = append(found, words.Skipped(skipped, Literal(t.Object("skipped"))))
	}
	if !readable {
		found = append(found, words.RejectedUnreadable(refused, Identifier(tx.Conn().Config().User)))
		return found, nil
	}
	var count int64
	var reason string
	if err := tx.QueryRow(ctx, fmt.Sprintf(refusedRowsSQL, refused, maxRefusedRows)).Scan(&count, &reason); err != nil || count == 0 {
		return found, err
	}
	return append(found, words.Rejected(refused, count, count == maxRefusedRows, reason)), nil
}

// watchSQL returns the statement that records new names under a key of the table's record.
func watchSQL(t *adopted.Table, key, names string) string {
	const statement = `UPDATE %s SET value = value::jsonb || jsonb_build_object('%s', %s) WHERE name = %s`
	return fmt.Sprintf(statement, Schema(t.Schema).Table("meta"), key, names, Literal(t.Name))
}

// findCaptured lists the captured tables, and looks for those whose changes do not all become messages.
func findCaptured(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	all, err := captured.All(ctx, tx, schema.Name())
	if err != nil || len(all) == 0 {
		return err
	}
	backfills, err := captured.Backfills(ctx, tx, schema.Name())
	for _, t := range all {
		words := storefindings.Captured{Table: cmp.Or(t.Fault.Name, t.CapturedAs()), Topic: t.Topic, Repair: t.RepairSQL(), Notes: t.RepairNotes()}
		s.Captured = append(s.Captured, admin.CapturedTable{Table: words.Table, Topic: t.Topic, Key: t.Key, Columns: t.Columns,
			Problem: cmp.Or(t.Fault.Why, t.Gap), Backfills: backfills[t.Name]})
		switch {
		case t.Fault.Name == "":
			s.Found = append(s.Found, words.Dropped())
		case t.Fault.Why != "":
			s.Found = append(s.Found, words.Broken(t.Fault.Why, t.MissesOnlyReplicaWrites()))
		case t.Unrecorded:
			s.Found = append(s.Found, words.Unrecorded())
		case t.Gap != "":
			s.Found = append(s.Found, words.PartitionsChanged(t.Gap))
		case t.Fault.Renamed:
			s.Found = append(s.Found, words.Renamed(t.CapturedAs()))
		case t.Fault.RenamedColumns != nil:
			s.Found = append(s.Found, words.ColumnsRenamed(t.Fault.RenamedColumns))
		}
	}
	return err
}

// outdatedTriggersSQL finds the triggers whose functions capture_upgrade would replace, and their owners.
// $1 is Postrider's schema.
const outdatedTriggersSQL = `SELECT array_agg(DISTINCT format('%s.%I', relnamespace::regnamespace, relname)), array_agg(DISTINCT proowner::regrole::text),
		coalesce(bool_or(starts_with(proname, 'postrider_capture_')), false)
	FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_class AS c ON c.oid = tgrelid
		JOIN pg_catalog.pg_proc AS p ON p.oid = tgfoid JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
	WHERE starts_with(tgname, 'postrider_') AND tgparentid = 0 AND tgtype & 1 = 1 -- for each row
		AND strpos(prosrc, 'FROM pg_subscription_rel') = 0
		AND CASE WHEN starts_with(proname, 'postrider_capture_')
			THEN strpos(prosrc, '"outbox": ' || to_json($1::text)) > 0 AND strpos(prosrc, '_read(NEW)') > 0
			ELSE starts_with(proname, 'adopted_') AND nspname = $1::text::name AND strpos(prosrc, '_refused') > 0 END`

// unrecordedSQL finds the tables with a trigger of adopt whose record is missing. $1 is Postrider's schema.
const unrecordedSQL = `SELECT ARRAY(SELECT DISTINCT format('%s.%I', relnamespace::regnamespace, relname)
	FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_class AS c ON c.oid = tgrelid
		JOIN pg_catalog.pg_proc AS p ON p.oid = tgfoid JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
	WHERE starts_with(tgname, 'postrider_adopted_') AND tgparentid = 0 AND nspname = $1::text::name
		AND proname::text NOT IN (SELECT name || '_trigger' FROM {s}.meta) ORDER BY 1)`

// findUnrecordedAdoptions looks for the triggers that a schema-only dump has brought. findAdopted knows nothing of them.
func findUnrecordedAdoptions(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var tables []string
	err := tx.QueryRow(ctx, schema.SQL(unrecordedSQL), schema.Name()).Scan(&tables)
	for _, table := range tables {
		s.Found = append(s.Found, storefindings.Adopted{Table: table}.Unrecorded())
	}
	return err
}

// findOutdatedTriggers makes one finding for all captured and adopted tables that have the trigger of an earlier release.
func findOutdatedTriggers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var old storefindings.OutdatedTriggers
	err := tx.QueryRow(ctx, outdatedTriggersSQL, schema.Name()).Scan(&old.Tables, &old.Owners, &old.Captured)
	if err != nil || len(old.Tables) == 0 {
		return err
	}
	s.Found = append(s.Found, old.Upgrade(Identifier(schema.Name())))
	return nil
}
