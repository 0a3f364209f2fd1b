package adopt

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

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
