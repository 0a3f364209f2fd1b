package compat

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
)

// columnsSQL lists the tables of each dialect with their columns.
var columnsSQL = map[string]string{
	"postgres": `SELECT attrelid::regclass::text, quote_ident(attname) FROM pg_attribute JOIN pg_class AS c ON c.oid = attrelid
		WHERE relnamespace IN ('postrider'::regnamespace, 'public'::regnamespace) AND relkind IN ('r', 'S') AND attnum > 0 AND NOT attisdropped`,
	"sqlite": `SELECT t.name, '"' || c.name || '"' FROM sqlite_schema AS t, pragma_table_info(t.name) AS c WHERE t.type = 'table'`,
	"mysql":  `SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = database()`,
}

// dialectOf returns the dialect of a URL.
func dialectOf(db string) string {
	switch {
	case mysqlurl.Is(db):
		return "mysql"
	case strings.HasPrefix(db, "sqlite:"):
		return "sqlite"
	}
	return "postgres"
}

// rowsByQuery reads all tables. It omits those in except, and the columns in it, which have the form "table column".
func rowsByQuery(t *testing.T, db string, except ...string) map[string][]string {
	t.Helper()
	handle, columns := connect(t, db), map[string][]string{}
	for _, row := range column(t, handle, columnsSQL[dialectOf(db)]) {
		if table, name, _ := strings.Cut(row, " "); !slices.Contains(except, table) && !slices.Contains(except, row) {
			columns[table] = append(columns[table], "t."+name)
		}
	}
	all := map[string][]string{}
	for table, names := range columns {
		query := "SELECT " + strings.Join(names, ", ") + " FROM " + table + " AS t"
		all[query] = column(t, handle, query)
	}
	return all
}

// expectUnchanged compares the database with an earlier result of rowsByQuery without exceptions.
func expectUnchanged(t *testing.T, db string, before map[string][]string) {
	t.Helper()
	if diff := cmp.Diff(before, rowsByQuery(t, db)); diff != "" {
		t.Errorf("rows (-before +after):\n%s", diff)
	}
}

// migrateKeepingEveryRow checks that the migrations keep each row that a released version wrote, with
// each of its values. They only end the leases of relays that are too old, and make the left calls of 0.6.0 due.
func migrateKeepingEveryRow(t *testing.T, version, db string) {
	except := []string{"postrider.meta", "postrider_meta"} // it has the version
	if !isSince(version, seventh) {
		except = append(except, "postrider.cursor token", "postrider.mark", "postrider.member")
	}
	handle, before := connect(t, db), rowsByQuery(t, db, except...)
	isLeftCall := func(row string) bool { return strings.Contains(row, unleasedCall) }
	rows := 0
	for _, found := range before {
		rows += len(found)
	}
	if rows < 50 {
		t.Fatalf("only %d rows were found: %v", rows, before)
	}
	succeed(t, db, "migrate", "up")
	for query, want := range before {
		got := column(t, handle, query)
		if len(got) != len(want) {
			t.Errorf("%s: %d rows have become %d", query, len(want), len(got))
		}
		// TestTheMigrationChangesOnlyLeftCalls compares those.
		if diff := cmp.Diff(slices.DeleteFunc(want, isLeftCall), slices.DeleteFunc(got, isLeftCall)); diff != "" {
			t.Errorf("%s (-before +after):\n%s", query, diff)
		}
	}
}

// column returns the rows of a query as sorted texts. A blank separates the values of a row.
func column(t *testing.T, db *sql.DB, query string) (all []string) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), query)
	if err != nil {
		t.Fatalf("%v in %s", err, query)
	}
	defer rows.Close()
	names, _ := rows.Columns() // Err reports a failure
	for rows.Next() {
		values, places := make([]any, len(names)), make([]any, len(names))
		for i := range values {
			places[i] = &values[i]
		}
		if err := rows.Scan(places...); err != nil {
			t.Fatal(err)
		}
		for i, value := range values {
			if text, ok := value.([]byte); ok { // MySQL's driver returns text as bytes
				values[i] = string(text)
			}
		}
		all = append(all, strings.TrimSpace(fmt.Sprintln(values...)))
	}
	if err := rows.Err(); err != nil {
		t.Fatalf("%v in %s", err, query)
	}
	slices.Sort(all)
	return all
}
