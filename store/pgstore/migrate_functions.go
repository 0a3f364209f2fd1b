package pgstore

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

	functionBodiesSQL = `SELECT oid, proname || '(' || replace(oidvectortypes(proargtypes), 'timestamp with time zone', 'timestamptz') || ')',
		coalesce(pg_get_function_sqlbody(oid), prosrc) FROM pg_proc WHERE pronamespace = to_regnamespace($1) AND proname = ANY ($2) ORDER BY 2`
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

// functions returns the latest definition of each function, by signature.
func (h history) functions(schema Schema, shards int) (map[string]function, error) {
	// This matches only the header. Scanning the bodies too would prolong a migration's locks.
	create := regexp.MustCompile(`(?ms)\A(?:OR REPLACE )?FUNCTION (` + regexp.QuoteMeta(schema.quoted()) +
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
			all[f.name+"("+strings.Join(types, ", ")+")"] = f
		}
	}
	return all, nil
}

// changedFunctions returns the functions whose body differs from the migrations, by oid. The
// transaction must have run ownNamesSQL.
func (h history) changedFunctions(ctx context.Context, tx pgx.Tx, schema Schema, shards int) (map[uint32]function, error) {
	expected, err := h.functions(schema, shards)
	if err != nil {
		return nil, err
	}
	_, names := expectedObjects(0)
	rows, err := tx.Query(ctx, functionBodiesSQL, schema.quoted(), names)
	if err != nil {
		return nil, err
	}
	changed := map[uint32]function{}
	var oid uint32
	var signature, body string
	_, err = pgx.ForEachRow(rows, []any{&oid, &signature, &body}, func() error {
		if f, ours := expected[signature]; ours && !f.matches(body) {
			changed[oid] = f
		}
		return nil
	})
	return changed, err
}

// repairFunctions restores the bodies of changed functions. They keep their owner, privileges,
// SECURITY DEFINER and SET clauses.
func (h history) repairFunctions(ctx context.Context, tx pgx.Tx, schema Schema, shards int) (applied []string, err error) {
	changed, err := h.changedFunctions(ctx, tx, schema, shards)
	if err != nil {
		return nil, err
	}
	for _, oid := range slices.Sorted(maps.Keys(changed)) {
		f := changed[oid]
		var attributes string
		if err = tx.QueryRow(ctx, `SELECT coalesce((`+attributesSQL+` AND oid = $1), '')`, oid).Scan(&attributes); err == nil {
			_, err = tx.Exec(ctx, "CREATE OR REPLACE FUNCTION "+f.definition+";\n"+attributes)
		}
		if err != nil {
			return nil, fmt.Errorf("repair function %s: %w", f.name, err)
		}
		applied = append(applied, "repair of function "+f.name)
	}
	return slices.Compact(applied), nil
}

// ChangedFunctions returns the names of the functions that differ from their definition in the
// schema's version. Migrate repairs them. It returns none for a later version's schema.
func (d *Doctor) ChangedFunctions(ctx context.Context, status Status) (names []string, err error) {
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
			names = append(names, f.name)
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names), err
}
