package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// Options say how to adopt a table. The zero value finds everything by the columns.
type Options struct {
	Route      string              // the default is the table's name
	Map        []string            // the values of --map
	Connector  *debezium.Connector // instead of Map
	AtCommit   bool                // read each row again when its transaction commits
	DeleteSent bool                // the old relay deletes the rows that it has sent
}

// Plan says how a table is adopted.
type Plan struct {
	adopted.Table
	// Parts names each part of a message, and where it comes from.
	Parts [][2]string
	// Notes are what the operator should know before the step.
	Notes []string
	// Warnings are the notes about rows that would stall the route, or may be sent too early.
	Warnings []string
	// Guessed are the parts that no flag has named.
	Guessed []string
	// Noticeable is what the application can notice of the adoption.
	Noticeable []string
	// Rehearsal is nil until Rehearse has run, and if it could not run.
	Rehearsal *Rehearsal

	table     *Table
	previous  *previous           // nil for a first adoption
	connector *debezium.Connector // nil unless the layout is Debezium's
	id        *column
	sql       layoutSQL
	mapping   mapping           // nil for Debezium's layout
	deletes   bool              // the mark deletes sent rows
	sample    string            // a query in brackets for the rows that the plan looks at
	zone      string            // of the columns without one; empty for that of the session
	zeroTime  bool              // unsent rows have a time such as the year 1 instead of NULL
	values    map[string]string // of the status column, for each state

	// marks has the SQL values that marking a row assigns, for the states sent and failed.
	marks map[string]map[*column]string
}

// Plan looks at a table and changes nothing.
func (a *Adopter) Plan(ctx context.Context, t *Table, o Options) (*Plan, error) {
	return a.newPlan(ctx, t, o, nil)
}

func (a *Adopter) newPlan(ctx context.Context, t *Table, o Options, old *previous) (p *Plan, err error) {
	if o.Route == "" && syntax.IsRouteName(t.bare) {
		o.Route = t.bare
	}
	record := adopted.Table{
		Schema: a.Schema.Name(), Name: adopted.RecordName(a.Schema.Name(), t.Name, t.bare), Source: t.Name, Watched: t.Name,
		Route: cmp.Or(o.Route, adopted.Word(t.bare)), Stage: adopted.Overlap, AtCommit: o.AtCommit, Version: adopted.Version,
		Partitioned: t.partitioned,
	}
	if t.Adopted != nil { // the table may have been renamed
		record.Name = t.Adopted.Name
	}
	if !syntax.IsRouteName(record.Route) {
		return nil, refuse(syntax.RouteNameAdvice, "--route: %.100q is not a valid route name", record.Route)
	}
	names, err := routenames.Read(ctx, postgres.Coverage(a.DB, a.Schema))
	if err != nil {
		return nil, err
	}
	if t.Adopted == nil && old == nil && names.Stored(record.Route) != record.Route { // the script stores the route under its name
		return nil, refuse("choose another name with --route", "a renamed route has or had the name %s", record.Route)
	}
	err = a.inTx(ctx, func(tx pgx.Tx) error {
		p = &Plan{Table: record, table: t, previous: old, connector: o.Connector, deletes: o.DeleteSent}
		if err := a.plan(ctx, tx, p, o); err != nil {
			return err
		}
		return p.store(o)
	})
	return p, err
}

func (a *Adopter) plan(ctx context.Context, tx pgx.Tx, p *Plan, o Options) error {
	err := a.checkTable(ctx, tx, p.table)
	if err == nil {
		p.sample, err = p.table.sample(ctx, tx)
	}
	if err == nil && p.connector == nil && p.previous == nil && len(o.Map) == 0 && !o.DeleteSent {
		p.connector, err = p.detectDebezium(ctx, tx)
	}
	switch {
	case err != nil:
	case p.connector != nil:
		err = p.fromDebezium(p.connector)
	default:
		err = p.fromColumns(ctx, tx, o)
	}
	if err != nil {
		return err
	}
	p.Virtual = p.readsVirtualColumn()
	if p.AtCommit && !p.id.Unique {
		return refuse("create a unique index, in SQL: "+p.uniqueIndexSQL(), "--at-commit finds each row by column %s, which is not unique", p.id.Name)
	}
	routes, err := texts(ctx, tx, `SELECT DISTINCT route FROM `+a.Schema.Table("cursor")+` ORDER BY 1`)
	for _, route := range routes {
		if route == p.Route && p.table.Adopted == nil {
			return refuse("choose another name with --route. If the existing route is no longer needed, remove it first: "+a.Command("route remove "+route), "route %s already exists", route)
		}
	}
	if routes = slices.DeleteFunc(routes, func(route string) bool { return route == p.Route }); len(routes) > 0 {
		p.note("Other routes exist, such as %s. A route started with --to subscribes to all topics, so it would also send this table's rows. First give each route its own topics in a configuration file.", routes[0])
	}
	return err
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) part(name string, from any) {
	p.Parts = append(p.Parts, [2]string{name, fmt.Sprint(from)})
	if s, ok := from.(source); ok && s.guessed && !s.none() {
		p.Guessed = append(p.Guessed, name)
	}
}

// Script returns the SQL that Install runs, without BEGIN and COMMIT.
func (a *Adopter) Script(p *Plan) (string, error) {
	script, err := a.render("install", p)
	return withSettings(script), err
}

// Install creates the trigger and the paused route, in one transaction. The overlap begins.
func (a *Adopter) Install(ctx context.Context, p *Plan) error {
	return a.inTx(ctx, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "install", p); err != nil {
			return err
		}
		return a.notifyRelays(ctx, tx, p)
	})
}
