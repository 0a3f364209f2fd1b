package pgstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/adopted"
	"github.com/postrider/postrider/internal/text/topics"
)

// KindAdopted is the Kind of a Finding about a table that `postrider adopt` has taken over.
const KindAdopted admin.Kind = "adopted"

const (
	adoptedSQL = `SELECT coalesce(has_table_privilege(to_regclass($1), 'SELECT'), false),
		EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = $2::text AND database = current_database() AND NOT active),
		coalesce(CASE WHEN has_sequence_privilege(to_regclass($3), 'SELECT') THEN pg_sequence_last_value(to_regclass($3)) END, 0)`
	watchNameSQL   = `UPDATE %s SET value = value::jsonb || jsonb_build_object('table', %s) WHERE name = %s`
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
			f.Kind, f.Route = KindAdopted, t.Route
			s.Found = append(s.Found, f)
		}
	}
	return nil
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
			found = append(found, admin.Finding{Bad: true,
				Text: fmt.Sprintf("table %s has no relay on this route, and its rows go to route %s, which does not mark them or wait for the switch", t.Source, r.Name),
				Next: "start the relay with --route " + t.Route + ", or give each route its own topics in the configuration file"})
		}
	}
	return found
}

func adoptedFindings(ctx context.Context, tx pgx.Tx, t *adopted.Table) (found []admin.Finding, err error) {
	fault, err := t.Check(ctx, tx)
	switch {
	case err != nil:
		return nil, err
	case fault.Name == "" && t.Source == "":
		return []admin.Finding{{Bad: true, Text: "its adopted table was dropped; create it again, or end the adoption", Mend: t.RemoveSQL()}}, nil
	case fault.Why != "" && t.Stage != adopted.Moving:
		found = append(found, admin.Finding{Bad: true, Text: fault.String() + ", so new rows may not be sent", Next: "postrider " + t.RepairCommand(fault)})
	}
	t.Source = cmp.Or(fault.Name, t.Source)
	add := func(bad bool, text, mend, flags string) {
		f := admin.Finding{Bad: bad, Text: "table " + t.Source + " " + text, Mend: mend}
		if flags != "" {
			f.Next = "postrider " + t.Command(flags)
		}
		found = append(found, f)
	}
	refused := t.Object("refused")
	var readable, slotLeft bool
	var skipped int64
	if err := tx.QueryRow(ctx, adoptedSQL, refused, t.Slot, t.Object("skipped")).Scan(&readable, &slotLeft, &skipped); err != nil {
		return nil, err
	}
	switch {
	case t.Stage == adopted.Undoing:
		add(true, "is not completely given back, and its new rows wait for the old relay", "", "--undo --yes")
	case t.Stage == adopted.Moving:
		add(true, "has rows that wait until the move is finished", "", "--move --yes    # if it is not running")
	case t.Stage == adopted.Overlap:
		add(false, "waits for the switch from its old relay", "", "--switch --yes    # after you have stopped the old relay")
	case slotLeft:
		add(true, "no longer needs Debezium's slot "+t.Slot+", for which the server keeps its write-ahead log", "SELECT pg_drop_replication_slot("+Literal(t.Slot)+")", "")
	}
	if fault.Renamed {
		add(false, "was renamed after its adoption; nothing reports it if another table takes its new name",
			fmt.Sprintf(watchNameSQL, Schema(t.Schema).Table("meta"), Literal(t.Source), Literal(t.Name)), "")
	}
	if skipped > 0 {
		add(false, fmt.Sprintf("has got rows that were already marked as sent or failed (%d), and these make no message; if that is intended, reset the count", skipped),
			"SELECT setval("+Literal(t.Object("skipped"))+", 1, false)", "")
	}
	if !readable {
		add(false, "may have refused rows, which this role cannot read", "GRANT SELECT ON "+refused+" TO "+Identifier(tx.Conn().Config().User), "")
		return found, nil
	}
	var count int
	var reason string
	if err := tx.QueryRow(ctx, fmt.Sprintf(refusedRowsSQL, refused, maxRefusedRows)).Scan(&count, &reason); err != nil || count == 0 {
		return found, err
	}
	number := fmt.Sprint(count)
	if count == maxRefusedRows {
		number += " or more"
	}
	return append(found, admin.Finding{Bad: true, Text: fmt.Sprintf("table %s has refused rows (%s), which are not sent; one reason: %s", t.Source, number, reason),
		Next: "look at them, in SQL: SELECT * FROM " + refused + ";\ninsert corrected rows with new ids into " + t.Source + ", and delete the refused ones from " + refused}), nil
}
