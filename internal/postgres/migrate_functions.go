package postgres

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

const (
	// attributesSQL returns the statements that give functions their present SECURITY DEFINER and SET
	// clauses. It takes the clauses from the definition, because proconfig does not quote lists.
	attributesSQL = `SELECT concat('ALTER FUNCTION ', oid::regprocedure, CASE WHEN prosecdef THEN ' SECURITY DEFINER' END, array_to_string(ARRAY(
			SELECT line FROM string_to_table(pg_get_functiondef(oid), chr(10)) AS line WHERE starts_with(line, ' SET ') LIMIT coalesce(cardinality(proconfig), 0)), ''))
		FROM pg_proc WHERE (prosecdef OR proconfig IS NOT NULL)`

	// signatureSQL is a function's signature as history.functions spells it.
	signatureSQL = `proname || '(' || replace(oidvectortypes(proargtypes), 'timestamp with time zone', 'timestamptz') || ')'`

	functionBodiesSQL = `SELECT oid, ` + signatureSQL + `,
		coalesce(pg_get_function_sqlbody(oid), prosrc), pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = to_regnamespace($1) AND proname = ANY ($2) ORDER BY 2`
)

// A function is the definition of one of the schema's functions in a migration.
type function struct {
	name       string
	definition string // what follows CREATE FUNCTION
	body       string
	parsed     bool // the server stores the body's syntax tree, not its text
}

var (
	stringLiterals  = regexp.MustCompile(`'[^']*'`)
	commentsOrSpace = regexp.MustCompile(`('[^']*'|"[^"]*")|--.*|\s+`)
)

// matches ignores comments and white space, which tools may change. The text of a parsed body depends
// on the server's version, so only its literals are compared.
func (f function) matches(body string) bool {
	if f.parsed {
		return slices.Equal(stringLiterals.FindAllString(f.body, -1), stringLiterals.FindAllString(body, -1))
	}
	return f.body == body || commentsOrSpace.ReplaceAllString(f.body, "$1") == commentsOrSpace.ReplaceAllString(body, "$1")
}

// withQuestionMarks returns the definition with the question marks of f's literals restored. Tools
// such as Knex replace each with a numbered parameter. All other text stays.
func (f function) withQuestionMarks(definition string) string {
	for _, literal := range stringLiterals.FindAllString(f.body, -1) {
		if strings.Contains(literal, "?") {
			rewritten := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(literal), `\?`, `\$[0-9]+`))
			definition = rewritten.ReplaceAllLiteralString(definition, literal)
		}
	}
	return definition
}

// A changedFunction is a function whose body in the database differs from its migration.
type changedFunction struct {
	function
	// repair is the statement that restores its question marks, and keeps all other changes. It is
	// empty if it has them.
	repair string
}

// functions returns the latest definition of each function, by signature.
func (h history) functions(schema Schema, shards int) (map[string]function, error) {
	// This matches only the header. Scanning the bodies too would prolong a migration's locks.
	create := regexp.MustCompile(`(?ms)\A(?:OR REPLACE )?FUNCTION (` + regexp.QuoteMeta(schema.Quoted()) +
		`\.(\w+)\((.*?)\) RETURNS .*?(?:AS (\$\w+\$)|^(RETURN .*?);$))`)
	all := map[string]function{}
	for _, m := range h {
		sql, err := m.sql(schema, shards)
		if err != nil {
			return nil, err
		}
		for sql != "" {
			_, sql, _ = strings.Cut(sql, "\nCREATE ")
			match := create.FindStringSubmatch(sql)
			if match == nil {
				continue
			}
			var types []string
			for argument := range strings.SplitSeq(match[3], ",") {
				if words := strings.Fields(strings.TrimPrefix(argument, "VARIADIC")); len(words) > 1 {
					types = append(types, words[1])
				}
			}
			f := function{name: match[2], definition: strings.TrimSuffix(match[1], ";"), body: match[5], parsed: match[5] != ""}
			if quote := match[4]; quote != "" {
				f.body, _, _ = strings.Cut(sql[len(match[0]):], quote+";\n")
				f.definition += f.body + quote
			}
			signature := f.name + "(" + strings.Join(types, ", ") + ")"
			all[signature] = f
		}
	}
	return all, nil
}

// changedFunctions returns the functions whose body differs from the migrations, by oid. The
// transaction must have run ownNamesSQL.
func (h history) changedFunctions(ctx context.Context, tx pgx.Tx, schema Schema, shards int) (map[uint32]changedFunction, error) {
	expected, err := h.functions(schema, shards)
	if err != nil {
		return nil, err
	}
	_, names := expectedObjects(0)
	rows, err := tx.Query(ctx, functionBodiesSQL, schema.Quoted(), names)
	if err != nil {
		return nil, err
	}
	changed := map[uint32]changedFunction{}
	var oid uint32
	var signature, body, definition string
	_, err = pgx.ForEachRow(rows, []any{&oid, &signature, &body, &definition}, func() error {
		f, ours := expected[signature]
		if !ours || f.matches(withoutUnusedBranches(body, schema, shards)) {
			return nil
		}
		c := changedFunction{function: f}
		if repaired := f.withQuestionMarks(definition); repaired != definition {
			c.repair = repaired
		}
		changed[oid] = c
		return nil
	})
	return changed, err
}

// withoutUnusedBranches removes what a reshard can leave in a function's body. A killed one leaves the last branch of
// enqueue. A restore of an earlier dump cannot replace commit_trigger, because the later shards depend on it.
func withoutUnusedBranches(body string, schema Schema, shards int) string {
	const branch = "WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) "
	const last = branch + "'timer'"
	if before, later, found := strings.Cut(body, branch+"'"+LogName(shards)+"'"); found {
		_, after, _ := strings.Cut(later, last)
		return before + last + after
	}
	return strings.Replace(body, schema.SQL(fallbackSQL), "", 1)
}

// repairFunctions restores question marks, or whole bodies with Options.RestoreFunctions. Functions
// keep their owner, privileges, SECURITY DEFINER and SET clauses.
func (h history) repairFunctions(ctx context.Context, tx pgx.Tx, opts Options) (applied []string, err error) {
	changed, err := h.changedFunctions(ctx, tx, opts.Schema, opts.Shards)
	if err != nil {
		return nil, err
	}
	for _, oid := range slices.Sorted(maps.Keys(changed)) {
		f := changed[oid]
		switch {
		case opts.RestoreFunctions:
			err = f.restore(ctx, tx, oid)
		case f.repair != "":
			err = tx.Conn().PgConn().Exec(ctx, f.repair).Close() // pgx must not look for parameters in it
		default:
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("repair function %s: %w", f.name, err)
		}
		applied = append(applied, "repair of function "+f.name)
	}
	return slices.Compact(applied), nil
}

// restore replaces the body of the function with this oid.
func (f function) restore(ctx context.Context, tx pgx.Tx, oid uint32) error {
	var attributes string
	if err := tx.QueryRow(ctx, `SELECT coalesce((`+attributesSQL+` AND oid = $1), '')`, oid).Scan(&attributes); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, "CREATE OR REPLACE FUNCTION "+f.definition+";\n"+attributes)
	return err
}

// ChangedFunctions returns the names of the functions that differ from their definition in the
// schema's version. Migrate restores them if Options.RestoreFunctions is set. For a schema that a
// later version has migrated, ChangedFunctions returns none.
func (d *Doctor) ChangedFunctions(ctx context.Context, status Status) (names []string, err error) {
	return d.functionNames(ctx, status, func(changedFunction) bool { return true })
}

// DamagedFunctions returns the subset of ChangedFunctions whose question marks a migration tool has
// rewritten. Migrate always repairs these.
func (d *Doctor) DamagedFunctions(ctx context.Context, status Status) ([]string, error) {
	return d.functionNames(ctx, status, func(f changedFunction) bool { return f.repair != "" })
}

// functionNames returns the sorted names of the changed functions that are wanted.
func (d *Doctor) functionNames(ctx context.Context, status Status, wanted func(changedFunction) bool) (names []string, err error) {
	h, err := knownMigrations()
	if err != nil || status.Version > len(h) {
		return nil, err
	}
	err = d.ask(ctx, "read the functions", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, ownNamesSQL); err != nil {
			return err
		}
		changed, err := h[:status.Version].changedFunctions(ctx, tx, d.schema, status.Shards)
		for _, f := range changed {
			if wanted(f) {
				names = append(names, f.name)
			}
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names), err
}
