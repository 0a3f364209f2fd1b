package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// previous is the adoption whose functions a plan replaces.
type previous struct {
	storedOptions
	installed *installed // nil if the functions are lost
}

// PlanAgain plans to replace the functions of an adopted table with those of this version. The
// mapping, the route, its stage and its messages stay.
func (a *Adopter) PlanAgain(ctx context.Context, t *Table, o Options) (*Plan, error) {
	if route := t.Adopted.Route; cmp.Or(o.Route, route) != route {
		return nil, refuse("omit --route", "%s was adopted for route %s, which cannot be renamed", t.Name, route)
	}
	p, err := a.replan(ctx, t, o, nil)
	if err != nil {
		return nil, err
	}
	return p, a.inTx(ctx, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "functions", p); err != nil {
			return err
		}
		return cmp.Or(p.checkUnchanged(ctx, tx, "--again"), errDry)
	})
}

// replan plans an adopted table with its current mapping, except for the parts that o names. swapped is
// that of adopted.Fault: the columns that now have these names take their place.
func (a *Adopter) replan(ctx context.Context, t *Table, o Options, swapped map[string]string) (*Plan, error) {
	record := t.Adopted
	old, err := a.readPrevious(ctx, t, swapped)
	if err != nil {
		return nil, err
	}
	newConnector := o.Connector != nil
	o.Route, o.AtCommit, o.DeleteSent = record.Route, o.AtCommit || record.AtCommit, o.DeleteSent || old.DeleteSent
	if o.Map == nil && !o.DeleteSent {
		o.Connector = cmp.Or(o.Connector, old.Connector)
	}
	p, err := a.newPlan(ctx, t, o, old)
	if err != nil {
		return nil, err
	}
	if p.Stage, p.LSN = record.Stage, record.LSN; !newConnector {
		p.Slot, p.Publication = record.Slot, record.Publication
	}
	return p, nil
}

func (a *Adopter) readPrevious(ctx context.Context, t *Table, swapped map[string]string) (*previous, error) {
	stored, err := readStored(t.Adopted)
	old := &previous{storedOptions: stored}
	if err == nil && t.Adopted.Source != "" {
		err = a.inTx(ctx, func(tx pgx.Tx) (err error) {
			old.installed, err = readInstalled(ctx, tx, t.Adopted)
			return err
		})
	}
	if old.installed != nil {
		old.installed.rename(swapped)
	}
	switch {
	case err != nil:
	case t.Adopted.Slot != "" && old.Connector == nil:
		old.Connector, err = debezium.ReadConnector("{}")
	case old.installed != nil && !old.installed.isDebeziums():
		current := old.installed.mapping()
		old.Unconfirmed, old.DeleteSent = stored.unconfirmed(t, current), old.DeleteSent || old.installed.deletes
		old.Mapping = map[string]reference{}
		if !t.Adopted.CanMark && !hasEntry(stored.Map, "sent_at") { // no function shows it, and nothing writes it
			old.Mapping["sent_at"] = reference{}
		}
		maps.Copy(old.Mapping, stored.Mapping)
		maps.Copy(old.Mapping, current)
	}
	return old, err
}

// keeps reports whether the same table already has these parts. A problem with them is no reason to
// refuse a newer trigger.
func (p *Plan) keeps(names ...string) bool {
	return p.previous != nil && p.table.Adopted.OID == p.table.oid && !slices.ContainsFunc(names, func(name string) bool {
		return p.previous.Mapping[name].String() != p.mapping[name].reference().String()
	})
}

// checkUnchanged compares the functions that tx has just created with the previous ones. Flags may
// change how a row is marked, and correct an unconfirmed guess, but not change a message.
func (p *Plan) checkUnchanged(ctx context.Context, tx pgx.Tx, flag string) error {
	if p.previous == nil || p.previous.installed == nil {
		return nil
	}
	after, err := readInstalled(ctx, tx, &p.Table)
	if err != nil {
		return err
	}
	var changes []string
	for _, name := range messageFields {
		was, is := p.previous.installed.sources(name), after.sources(name)
		if slices.Equal(was, is) || slices.Contains(p.previous.Unconfirmed, name) {
			continue
		}
		change := "the " + name + " would change"
		if removed := difference(was, is); removed != "" {
			change += " from " + removed
		}
		if added := difference(is, was); added != "" {
			change += " to " + added
		}
		changes = append(changes, change)
	}
	if changes == nil {
		return nil
	}
	next := "omit the flags that change it"
	if p.previous.installed.isDebeziums() {
		next = "pass the original connector file with --from-debezium"
	}
	return refuse(next+". To change the mapping, run --undo first", "%s must keep the mapping, but %s", flag, strings.Join(changes, "; "))
}

// fixedLiteral matches the SQL before a literal that does not come from the mapping.
var fixedLiteral = regexp.MustCompile(` (=|#>>|ELSE) $`)

// sources describes the operands of a field that are the same in every release.
func (in *installed) sources(field string) (list []string) {
	all := in.fields[field]
	switch field {
	case "state", "problem":
		return nil
	case "id", "not_before":
		all = all.columns()
	}
	for _, o := range all {
		if o.Column != "" || o.Constant != "" && !fixedLiteral.MatchString(o.prefix) {
			list = append(list, o.String())
		}
	}
	return slices.Compact(list)
}

// difference lists the elements of a that are not in b.
func difference(a, b []string) string {
	return strings.Join(slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(a))), func(s string) bool { return slices.Contains(b, s) }), ", ")
}

// notifyRelays makes running relays start or stop marking rows. They read the record only with a new
// lease, or when the function mark fails.
func (a *Adopter) notifyRelays(ctx context.Context, tx pgx.Tx, p *Plan) (err error) {
	switch old := p.table.Adopted; {
	case old == nil:
	case !p.CanMark:
		_, err = tx.Exec(ctx, "DROP FUNCTION IF EXISTS "+p.Object("mark"))
	case p.RelayMarks && (!old.RelayMarks || old.Source == ""):
		_, err = tx.Exec(ctx, `UPDATE `+a.Schema.Table("cursor")+` SET token = gen_random_uuid() WHERE route = $1`, p.Route)
	}
	return err
}

// enabledSQL tells whether the trigger $1 fires for each row of the table $2 and of its partitions.
const enabledSQL = `SELECT coalesce(bool_or(tgrelid = $2) AND bool_and(tgenabled = 'A'), false) FROM pg_trigger WHERE tgname = $1::text`

// PlanRepair plans to make the table of the adopted name enqueue again. It creates the functions
// again only if it must, so the messages of a table that an older version has adopted stay as they
// are. missed is the number of rows that Move then has to enqueue.
func (a *Adopter) PlanRepair(ctx context.Context, t *Table, o Options, m MoveOptions) (p *Plan, missed int64, err error) {
	old := t.Adopted
	var fault adopted.Fault
	var enabled bool
	if err := a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if fault, err = old.Check(ctx, tx); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, enabledSQL, old.Trigger(), t.oid).Scan(&enabled); err != nil {
			return err
		}
		return a.checkTable(ctx, tx, t)
	}); err != nil {
		return nil, 0, err
	}
	if fault.Name != t.Name {
		return nil, 0, refuse(a.Command("status"), "%s is no longer the table of route %s", t.Name, old.Route)
	}
	if p = t.at(old.Stage); fault.Rebuild {
		if p, err = a.replan(ctx, t, o, fault.Swapped); err != nil {
			return nil, 0, err
		}
	}
	p.Rebuilt, p.TriggerStayed = fault.Rebuild, fault.Rebuild && enabled
	// In the overlap the old relay sends the missed rows, and the switch waits for that.
	if p.Stage, p.Repaired = old.Stage, old.Stage == adopted.Switched; p.Repaired {
		p.Stage = adopted.Moving
	}
	// This takes no lock on the table, so the application goes on while the rows are counted.
	err = a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if err := a.run(ctx, tx, "repair functions", p); err != nil {
			return err
		}
		if err := p.checkUnchanged(ctx, tx, "--repair"); err != nil || !p.Repaired {
			return cmp.Or(err, errDry)
		}
		missed, err = a.previewMove(ctx, tx, p, m)
		return cmp.Or(err, errDry)
	})
	return p, missed, err
}

// Repair creates the trigger again. If the plan's stage is Moving, Move has to follow.
func (a *Adopter) Repair(ctx context.Context, p *Plan) error {
	return a.step(ctx, p.table, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "repair", p); err != nil {
			return err
		}
		// A new table may use the ids of the old one's rows again. Their messages must not mark a missed row
		// before Move has collected it. Without the function, relays wait.
		if replaced := p.table.Adopted.OID != p.table.oid && !p.TriggerStayed; replaced && p.Repaired && p.Salted && p.CanMark {
			if err := a.run(ctx, tx, "hold marks", p); err != nil {
				return err
			}
		}
		return a.notifyRelays(ctx, tx, p)
	})
}

// These conditions explain why the row r differs from its message m.
const (
	// updatedSQL holds if the trigger has rejected an UPDATE of the transaction that wrote the row.
	updatedSQL = `r.xmin IN (SELECT xmin FROM %s WHERE id IS NULL)`

	// olderSQL holds if both are older than the function read, so an earlier one made the message.
	// A GRANT would change the function's row in pg_proc.
	olderSQL = `least(age(r.xmin), age(m.xmin)) > (SELECT max(age(xmin)) FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = %s::regproc)`
)

// missedRows leaves out of e the rows that have a message or were refused.
func (a *Adopter) missedRows(ctx context.Context, tx pgx.Tx, e earlierRows) (earlierRows, error) {
	same, err := sameRowSQL(ctx, tx, e.Table)
	if err != nil {
		return e, err
	}
	if e.Salted && !e.TriggerStayed { // another row may have taken the id meanwhile
		const content = "(%[1]s.topic, %[1]s.key, %[1]s.type, %[1]s.payload, %[2]s)"
		read := "(" + e.Object("read") + "(r.*))"
		keptID := fmt.Sprintf(content, "m", headersSQL("m")) + " IS NOT DISTINCT FROM " + fmt.Sprintf(content, read, headersSQL(read))
		keptID += " OR " + fmt.Sprintf(updatedSQL, e.Object("refused"))
		if !e.Rebuilt {
			keptID += " OR " + fmt.Sprintf(olderSQL, literal(e.Object("read")))
		}
		same += " AND (" + keptID + ")"
	}
	const columns = "SELECT id, topic, key, type, payload, headers, xmin FROM "
	stored := []string{columns + a.Schema.Table("parked")}
	for shard := range a.Shards {
		stored = append(stored, a.Schema.LogSQL(columns+"{log}", shard))
	}
	e.stored = "SELECT FROM (" + strings.Join(stored, " UNION ALL ") + ") AS m WHERE " + same
	e.later += " UNION ALL SELECT id FROM " + e.Object("refused")
	record := *e.Table
	if record.HasStatus = record.RelayMarks; record.HasStatus { // otherwise sent rows stay pending
		e.unsent = cmp.Or(e.unsent, "false")
	}
	e.Table = &record
	return e, nil
}

// MarkStored writes the outcomes of the stored messages into the table, where no relay could.
func (a *Adopter) MarkStored(ctx context.Context, record *adopted.Table) error {
	return a.inTx(ctx, func(tx pgx.Tx) error { return a.markStored(ctx, tx, record) })
}
