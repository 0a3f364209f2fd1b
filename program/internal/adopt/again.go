package adopt

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
)

// PlanAgain plans to replace the functions of an adopted table with those of this version. The
// route, its stage and its messages stay. The first records lack their flags, so PlanAgain
// refuses options that take a part of the message from somewhere else.
func (a *Adopter) PlanAgain(ctx context.Context, t *Table, o Options) (*Plan, error) {
	old := t.Adopted
	if o.Route = cmp.Or(o.Route, old.Route); o.Route != old.Route {
		return nil, refuse("leave --route out", "the route of %s is %s, and keeps its name", t.Name, old.Route)
	}
	o.AtCommit = o.AtCommit || old.AtCommit
	p, err := a.Plan(ctx, t, o)
	if err != nil {
		return nil, err
	}
	if p.Stage = old.Stage; o.Connector == nil {
		p.Slot, p.Publication = old.Slot, old.Publication
	}
	return p, a.inTx(ctx, func(tx pgx.Tx) error {
		before, err := p.sources(ctx, tx)
		if err != nil {
			return err
		}
		if err := a.run(ctx, tx, "functions", p); err != nil {
			return err
		}
		after, err := p.sources(ctx, tx)
		return cmp.Or(err, sameSources(before, after), errDry)
	})
}

// partSources is what a part of the message is made of.
type partSources struct {
	columns []string
	texts   []string // constants, and the names of fields and headers
}

// messageFields names the fields of the type message. Those without a name do not depend on options.
var messageFields = []string{"id", "topic", "key", "type", "payload", "content_type", "headers", "not_before", "", "status"}

const (
	// markField stands for the function mark among the fields.
	markField = "change to a sent row"

	markSourcesSQL = `SELECT 'column ' || quote_ident(attname) FROM pg_depend JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
			WHERE classid = 'pg_proc'::regclass AND objid = to_regproc($1) AND refclassid = 'pg_class'::regclass AND refobjid = $2
		UNION SELECT '--delete-sent' WHERE pg_get_functiondef(to_regproc($1)) ~ '\n\s*DELETE FROM'`
)

// sqlToken matches a column of the row r, a text, a quoted name, or what divides fields.
var sqlToken = regexp.MustCompile(`\("?r"?\)\.("(?:[^"]|"")*"|\w+)|'(?:[^']|'')*'|"(?:[^"]|"")*"|[][(),]`)

// sources looks at the functions that are installed, as PostgreSQL prints them.
func (p *Plan) sources(ctx context.Context, tx pgx.Tx) (map[string]partSources, error) {
	var body string
	if err := tx.QueryRow(ctx, `SELECT pg_get_function_sqlbody($1::text::regproc)`, p.Object("read")).Scan(&body); err != nil {
		return nil, err
	}
	all := map[string]partSources{}
	field, depth := 0, 0
	for _, token := range sqlToken.FindAllStringSubmatch(body, -1) {
		if field == len(messageFields) {
			break
		}
		name := messageFields[field]
		s := all[name]
		switch text := token[0]; {
		case token[1] != "":
			s.columns = append(s.columns, "column "+token[1])
		case text == "(" || text == "[":
			depth++
		case text == ")" || text == "]":
			depth--
		case text == "," && depth == 1:
			field++
		case text[0] == '\'' && text != "''" && text != "'{}'" && name != "id" && name != "not_before":
			s.texts = append(s.texts, text)
		}
		all[name] = s
	}
	mark, err := texts(ctx, tx, markSourcesSQL, p.Object("mark"), p.table.oid)
	all[markField] = partSources{texts: mark}
	return all, err
}

// sameSources allows new texts, because the functions of a later version may check more.
func sameSources(before, after map[string]partSources) error {
	var changes []string
	add := func(name, verb string, these, notIn []string) {
		these = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(these))), func(s string) bool { return slices.Contains(notIn, s) })
		if name != "" && len(these) > 0 {
			changes = append(changes, "the "+name+" would "+verb+" "+strings.Join(these, ", "))
		}
	}
	for _, name := range append(slices.Clone(messageFields), markField) {
		was, is := before[name], after[name]
		add(name, "no longer use", slices.Concat(was.columns, was.texts), slices.Concat(is.columns, is.texts))
		add(name, "now use", is.columns, was.columns)
	}
	if changes == nil {
		return nil
	}
	return refuse(adopted.AddFirstFlags+"; --map PART= leaves a part out. For another mapping, use --undo first",
		"--again must keep the mapping, but %s", strings.Join(changes, "; "))
}
