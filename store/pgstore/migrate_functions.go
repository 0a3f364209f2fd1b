package pgstore

import (
	"cmp"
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
	since      int    // the version that has added it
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
	create := regexp.MustCompile(`(?ms)\A(?:OR REPLACE )?FUNCTION (` + regexp.QuoteMeta(schema.quoted()) +
		`\.(\w+)\((.*?)\) RETURNS .*?(?:AS (\$\w+\$)|^(RETURN .*?);$))`)
	all := map[string]function{}
	for i, m := range h {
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
			f.since = cmp.Or(all[signature].since, i+1)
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
	_, names := expectedObjects(0, len(h))
	rows, err := tx.Query(ctx, functionBodiesSQL, schema.quoted(), names)
	if err != nil {
		return nil, err
	}
	changed := map[uint32]changedFunction{}
	var oid uint32
	var signature, body, definition string
	_, err = pgx.ForEachRow(rows, []any{&oid, &signature, &body, &definition}, func() error {
		f, ours := expected[signature]
		if !ours || f.matches(strings.Replace(body, schema.sql(fallbackSQL), "", 1)) { // a killed reshard leaves that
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
// later version has migrated, ChangedFunctions returns none. Applications do not need it.
func (d *Doctor) ChangedFunctions(ctx context.Context, status Status) (names []string, err error) {
	return d.functionNames(ctx, status, func(changedFunction) bool { return true })
}

// DamagedFunctions returns the subset of ChangedFunctions whose question marks a migration tool has
// rewritten. Migrate always repairs these. Applications do not need it.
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

// foreignFunctionsSQL finds functions that have one of our names, but not our signature, and show the
// marks of version 0.5.0 or earlier:
//
//   - The roles script, known by its default privileges, gave them to the tables' owner. If that role
//     logs in, it may have created them, so only those count that everybody may run as that role.
//   - The migration for capture granted them to the roles that may enqueue.
const foreignFunctionsSQL = `SELECT p.oid::regprocedure::text, coalesce(granted.roles, '{}')
	FROM pg_class AS meta JOIN pg_namespace AS n ON n.oid = meta.relnamespace JOIN pg_roles AS owner ON owner.oid = meta.relowner
	JOIN pg_proc AS p ON p.pronamespace = n.oid AND p.proname = ANY ($2) AND ` + signatureSQL + ` <> ALL ($3),
	LATERAL (SELECT array_agg(grantee::regrole::text ORDER BY grantee) AS roles FROM aclexplode(p.proacl)
		WHERE p.proname ~ 'capture' AND grantee NOT IN (0, p.proowner) AND grantee IN (
			SELECT (aclexplode(coalesce(proacl, acldefault('f', proowner)))).grantee FROM pg_proc WHERE pronamespace = n.oid AND proname = 'enqueue')) AS granted
	WHERE n.nspname = $1::text AND meta.relname = 'meta' AND (granted.roles IS NOT NULL
		OR (p.proowner = owner.oid AND EXISTS (SELECT FROM pg_default_acl WHERE defaclrole = owner.oid AND defaclnamespace = n.oid)
			AND (NOT owner.rolcanlogin OR (p.prosecdef AND has_function_privilege('public', p.oid, 'EXECUTE')))))`

// ForeignFunctions returns an application's functions whose owner or privileges an earlier version has
// changed, because they have the name of one of Postrider's. It maps each signature to the roles, other
// than PUBLIC, that got a privilege. Both are in SQL. For a schema that a later version has migrated,
// it returns none. Applications do not need it.
func (d *Doctor) ForeignFunctions(ctx context.Context, status Status) (found map[string][]string, err error) {
	h, err := knownMigrations()
	if err != nil || status.Version == 0 || status.Version > len(h) {
		return nil, err
	}
	own, err := h[:status.Version].functions(d.schema, status.Shards)
	if err != nil {
		return nil, err
	}
	_, names := expectedObjects(0, status.Version)
	found = map[string][]string{}
	err = d.ask(ctx, "look for the application's functions", func(ctx context.Context, tx pgx.Tx) error {
		var signature string
		var roles []string
		rows, _ := tx.Query(ctx, foreignFunctionsSQL, d.schema.Name(), names, slices.Collect(maps.Keys(own))) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, []any{&signature, &roles}, func() error {
			found[signature] = slices.Clone(roles)
			return nil
		})
		return err
	})
	return found, err
}
