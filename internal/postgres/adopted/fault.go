package adopted

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/text/phrase"
)

var notInWord = regexp.MustCompile(`[^a-z0-9]+`)

// Word returns a table's name, without schema and quotes, as a part of other names.
func Word(bare string) string {
	return cmp.Or(strings.Trim(notInWord.ReplaceAllString(strings.ToLower(bare), "_"), "_"), "outbox")
}

// RecordName returns the name of a new record. source is the table's name in SQL, with its schema.
func RecordName(schema, source, bare string) string {
	sum := sha256.Sum256([]byte(schema + "/" + source))
	return fmt.Sprintf("%s%.30s_%x", Prefix, Word(bare), sum[:3])
}

// Fault says why the table that has the adopted name does not make messages as it should. The zero
// value means that it does.
type Fault struct {
	// Name is the adopted name. If no table has it, it is the table's new name, or empty if there is none.
	Name string
	// Why continues a sentence that begins with the table.
	Why string
	// Rebuild means that the repair has to create the functions again.
	Rebuild bool
	// Virtual means that the trigger works, but reads NULL in place of virtual generated columns.
	Virtual bool
	// Swapped has the former name of each mapped column whose name has passed to another column, by its present name.
	Swapped map[string]string
	// Renamed is no fault. It means that the table's new name is not watched.
	Renamed bool
	// RenamedColumns are no fault either. They are the new names of mapped columns, which are not watched.
	RenamedColumns []string
	// Columns has the present names of an adopted table's Table.Columns.
	Columns []string
}

func (f Fault) String() string { return "table " + cmp.Or(f.Name, "of the adoption") + " " + f.Why }

const (
	// namedSQL finds the relation with the adopted name. The first records have only a hash of that
	// name. A view of the adopted table passes each INSERT on to it, unless it has a trigger or a rule.
	namedSQL = `SELECT c.oid, name, relname::text, relkind = 'v' AND NOT relhastriggers AND (
			SELECT bool_and(ev_type = '1') AND bool_or(refobjid = $4) FROM pg_catalog.pg_rewrite AS r
			JOIN pg_catalog.pg_depend ON classid = 'pg_catalog.pg_rewrite'::regclass AND objid = r.oid WHERE ev_class = c.oid)
		FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace, format('%I.%I', nspname, relname) AS name
		WHERE relkind IN ('r', 'p', 'v', 'f') AND CASE WHEN $1 <> '' THEN name = $1
			ELSE starts_with(encode(sha256(convert_to($2 || '/' || name, 'UTF8')), 'hex'), right($3, 6)) END`

	// mappedSQL lists the numbers of the mapped columns: those of the table $1 that the function $2 uses.
	mappedSQL = `SELECT refobjsubid FROM pg_catalog.pg_depend WHERE classid = 'pg_catalog.pg_proc'::regclass AND objid = to_regproc($2) AND refobjid = $1`

	// uncomputedSQL lists the virtual generated columns that the function read uses, unless the
	// trigger computes them. Only a trigger that does so looks at attgenerated.
	uncomputedSQL = `SELECT ARRAY(SELECT quote_ident(attname) FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attgenerated = 'v'
		AND attnum IN (` + mappedSQL + `)
		AND EXISTS (SELECT FROM pg_catalog.pg_proc WHERE oid = to_regproc($3) AND prosrc !~ 'attgenerated') ORDER BY attnum)`

	// columnsSQL lists the table's columns, and those that the function read uses.
	columnsSQL = `SELECT array_agg(attname::text), array_agg(attname::text ORDER BY attnum) FILTER (WHERE attnum IN (
			` + mappedSQL + `))
		FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped`
)

// Check tells whether an INSERT into the table of the adopted name still makes a message. The
// application knows only the name, but the trigger stays with its table if that is renamed.
func (t *Table) Check(ctx context.Context, db Querier) (f Fault, err error) {
	if t.Stage == Undoing {
		return f, nil
	}
	named, oid, err := t.named(ctx, db)
	switch f.Name = cmp.Or(named, t.Source); {
	case err != nil:
		return f, fmt.Errorf("find the table of route %s: %w", t.Route, err)
	case f.Name == "":
		f.Why = "was dropped"
	case t.Source == "":
		f.Why, f.Rebuild = "has lost its functions, because the table or a mapped column was dropped", true
	case named != "" && oid != t.OID:
		f.Why, f.Rebuild = "was replaced, and the trigger is still on the old table "+t.Source, true
	}
	if f.Why != "" {
		return f, nil
	}
	f.Renamed = named == ""
	for _, check := range []func(context.Context, Querier, *Fault) error{t.checkSwapped, t.checkTrigger, t.checkVirtual} {
		if err := check(ctx, db, &f); err != nil {
			return f, fmt.Errorf("check the trigger of %s: %w", t.Source, err)
		}
		if f.Why != "" {
			break
		}
	}
	return f, nil
}

// checkSwapped sets the fault if a mapped column has passed its name on to another column. The trigger
// follows the column, and the application the name.
func (t *Table) checkSwapped(ctx context.Context, db Querier, f *Fault) error {
	if t.Columns == nil {
		return nil
	}
	var all, read []string
	if err := db.QueryRow(ctx, columnsSQL, t.OID, t.Object("read")).Scan(&all, &read); err != nil || len(read) != len(t.Columns) {
		return err
	}
	f.Columns = read
	swapped := map[string]string{}
	var pairs []string
	for i, name := range t.Columns {
		switch {
		case read[i] == name:
		case slices.Contains(all, name):
			swapped[read[i]] = name
			pairs = append(pairs, read[i]+" instead of the column that is now named "+name)
		default:
			f.RenamedColumns = append(f.RenamedColumns, read[i])
		}
	}
	if len(pairs) > 0 {
		f.Why, f.Swapped, f.Rebuild = "has a trigger that reads "+strings.Join(pairs, ", and "), swapped, true
	}
	return nil
}

// checkTrigger sets the fault if an INSERT does not reach Postrider's tables.
func (t *Table) checkTrigger(ctx context.Context, db Querier, f *Fault) error {
	functions := []string{t.Object("trigger"), t.Object("take")}
	if t.CanMark {
		functions = append(functions, t.Object("mark"))
	}
	if t.AtCommit {
		functions = append(functions, t.Object("again"))
	}
	trigger := Trigger{Table: t.OID, Outbox: t.Schema, Functions: functions, Events: AfterInsert, Body: `_(take|waiting)"`, NeedsInserts: true}
	obstacles, err := Obstacles(ctx, db, trigger)
	if err == nil {
		f.Why, f.Rebuild = obstacles[0].Why, obstacles[0].LostFunction
	}
	return err
}

// checkVirtual sets the fault if the trigger misses the values of virtual generated columns.
func (t *Table) checkVirtual(ctx context.Context, db Querier, f *Fault) error {
	var columns []string
	err := db.QueryRow(ctx, uncomputedSQL, t.OID, t.Object("read"), t.Object("trigger")).Scan(&columns)
	if err != nil || len(columns) == 0 {
		return err
	}
	noun := "column "
	if len(columns) > 1 {
		noun = "columns "
	}
	f.Why = "has a trigger that reads NULL instead of the virtual generated " + noun + strings.Join(columns, ", ")
	f.Virtual, f.Rebuild = true, true
	return nil
}

// named returns the table that takes an INSERT with the adopted name. name is empty if there is none.
func (t *Table) named(ctx context.Context, db Querier) (name string, oid uint32, err error) {
	if t.Source != "" && t.Watches(t.Source, t.bare) {
		return t.Source, t.OID, nil
	}
	var one struct {
		oid        uint32
		name, bare string
		passesOn   bool
	}
	rows, _ := db.Query(ctx, namedSQL, t.Watched, t.Schema, t.Name, t.OID)
	_, err = pgx.ForEachRow(rows, []any{&one.oid, &one.name, &one.bare, &one.passesOn}, func() error {
		if t.Watches(one.name, one.bare) && !one.passesOn {
			name, oid = one.name, one.oid
		}
		return nil
	})
	return name, oid, err
}

// Watches reports whether source is the adopted name. bare is that name without schema and quotes.
func (t *Table) Watches(source, bare string) bool {
	return source == t.Watched || t.Watched == "" && RecordName(t.Schema, source, bare) == t.Name
}

// RepairCommand returns the command that repairs a fault with a Name.
func (t *Table) RepairCommand(f Fault) phrase.Step {
	named := &Table{Source: f.Name}
	switch {
	case f.Virtual: // the trigger has missed no row
		return t.AgainCommand()
	case !f.Rebuild || t.Options != nil:
		return phrase.Run(named.Command("--repair --yes"))
	case t.Source == "": // nothing is left by which the repair could check its guesses
		return phrase.Run(named.Command("--repair"), "shows the plan; add the original --map, --from-debezium and --delete-sent")
	}
	return phrase.Run(named.Command("--repair --yes"), t.connectorHint())
}
