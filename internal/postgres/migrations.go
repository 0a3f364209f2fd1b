package postgres

import (
	"embed"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"text/template"
)

//go:embed migrations/*.sql
var migrationFiles embed.FS

// A history is all migrations, in their order. The tables have version n after the first n
// migrations.
//
// Programs of the version before keep running during a migration. So a migration may add tables,
// columns with a default, indexes on small tables, functions, and wider checks. It must accept
// everything that an application of an earlier version sends. So these stay: the columns that
// applications insert into, the name of the key's type, and the arguments of the functions. After a
// reshard, that name cannot be derived from .Shards. A migration must not read or rewrite a whole
// message table, because enqueueing would wait that long. Add each migration to dumpVersionSQL, and
// its new names to takenNamesSQL. Then update the packages (TestPackagedSchema).
//
// The program reads two lines of comment in each file:
//
//   - "-- postrider:compatible_from N" means that relays and operators' programs may go on if they
//     know version N or a later one. If the tables had a version below N, the migration ends the
//     leases of all relays.
//   - "-- postrider:locks NAME ..." names the existing tables that the migration alters. "log"
//     means the message tables of all shards.
type history []migration

type migration struct {
	name           string
	compatibleFrom int
	locks          []string
	text           *template.Template
}

// migrationFunctions are the functions that a migration may call, besides the built-in ones.
var migrationFunctions = template.FuncMap{"words": strings.Fields}

// knownMigrations returns the migrations that this program has.
var knownMigrations = sync.OnceValues(func() (history, error) { return readHistory(migrationFiles) })

var (
	compatibleLine = regexp.MustCompile(`(?m)^-- postrider:compatible_from ([0-9]+)$`)
	locksLine      = regexp.MustCompile(`(?m)^-- postrider:locks (.+)$`)
)

// readHistory reads the files migrations/NNNN_name.sql. Their numbers begin at 1 and have no gaps.
func readHistory(files fs.FS) (history, error) {
	paths, err := fs.Glob(files, "migrations/*.sql") // sorted
	if err != nil {
		return nil, err
	}
	all := make(history, len(paths))
	for i, path := range paths {
		if all[i], err = readMigration(files, path, i+1); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
	}
	return all, nil
}

func readMigration(files fs.FS, path string, number int) (m migration, err error) {
	m.name = strings.TrimSuffix(strings.TrimPrefix(path, "migrations/"), ".sql")
	if !strings.HasPrefix(m.name, fmt.Sprintf("%04d_", number)) {
		return m, fmt.Errorf("number %04d is due", number)
	}
	text, err := fs.ReadFile(files, path)
	if err != nil {
		return m, err
	}
	compatible := compatibleLine.FindSubmatch(text)
	if compatible == nil {
		return m, fmt.Errorf("it does not say which version it is compatible_from")
	}
	if m.compatibleFrom, err = strconv.Atoi(string(compatible[1])); err != nil || m.compatibleFrom < 1 || m.compatibleFrom > number {
		return m, fmt.Errorf("compatible_from %s is not between 1 and its own number", compatible[1])
	}
	if locks := locksLine.FindSubmatch(text); locks != nil {
		m.locks = strings.Fields(string(locks[1]))
	}
	m.text, err = parseTemplate(m.name, withOwnGrants(withOptionalInbox(string(text))), migrationFunctions)
	return m, err
}

// compatibleFrom returns the lowest version that a program must know to use tables of the given
// version.
func (h history) compatibleFrom(version int) (from int) {
	for _, m := range h[:version] {
		from = max(from, m.compatibleFrom)
	}
	return from
}

// names returns the names of the migrations after a version.
func (h history) names(after int) []string {
	var names []string
	for _, m := range h[min(after, len(h)):] {
		names = append(names, m.name)
	}
	return names
}

// sql returns the migration's SQL for a schema and its number of shards.
func (m migration) sql(schema Schema, shards int) (string, error) {
	sql, err := fillTemplate(m.text, map[string]any{
		"Schema":        schema.Quoted(),
		"SchemaLiteral": quoteLiteral(schema.Quoted()),
		"SchemaText":    EscapeLiteral(schema.Name()),
		"Shards":        shardsUpTo(shards),
	})
	if err != nil {
		return "", fmt.Errorf("migration %s: %w", m.name, err)
	}
	return sql, nil
}

// tables returns the tables that the migration alters, for LOCK TABLE.
func (m migration) tables(schema Schema, shards int) []string {
	var tables []string
	for _, name := range m.locks {
		if name != "log" {
			tables = append(tables, schema.Table(name))
			continue
		}
		for shard := range shards {
			tables = append(tables, schema.Log(shard))
		}
	}
	return tables
}

// parseTemplate parses an SQL file that is a template. Filling it in fails if a name has no value.
func parseTemplate(name, text string, functions template.FuncMap) (*template.Template, error) {
	return template.New(name).Option("missingkey=error").Funcs(functions).Parse(text)
}

// fillTemplate returns the SQL with the values filled in. It does not quote them.
func fillTemplate(t *template.Template, values map[string]any) (string, error) {
	var sql strings.Builder
	if err := t.Execute(&sql, values); err != nil {
		return "", err
	}
	return sql.String(), nil
}
