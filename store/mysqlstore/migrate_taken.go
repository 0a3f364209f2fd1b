package mysqlstore

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/storage/migration"
)

// CREATE TABLE IF NOT EXISTS accepts an application's table with one of our names, and the roles would
// get privileges on it. So migrations and the roles script first look at the columns of such a table.

// knownByColumns is how many of its first columns identify a table. The catalog hides columns from a role
// that has no privilege on them, and writers have none on the later ones of postrider_timer.
const knownByColumns = 4

var columnDefinition = regexp.MustCompile("(?m)(?:^\t|\\()`?([a-z_]+)`? +[A-Z]*(?:INT|BINARY|BLOB|DATETIME)\\b")

// takenErrorSQL returns an expression for an error if a table has the name, but not the columns, of the
// statement that creates ours. Otherwise it is NULL. database is an SQL expression.
func takenErrorSQL(create, database string) string {
	isTable := "table_name = " + literal(createTable.FindStringSubmatch(create)[1])
	if strings.Contains(create, "postrider_log_{shard} (") {
		isTable = isLogTable
	}
	var columns []string
	for _, match := range columnDefinition.FindAllStringSubmatch(create, knownByColumns) {
		columns = append(columns, literal(match[1]))
	}
	return fmt.Sprintf(`(SELECT CONCAT('table ', table_name, ' is not the outbox''s, which needs this name: rename it, or give the outbox a database of its own')
	FROM information_schema.columns WHERE table_schema = %s AND %s
	GROUP BY table_name HAVING SUM(column_name IN (%s)) < %d LIMIT 1)`, database, isTable, strings.Join(columns, ", "), len(columns))
}

// takenScript sets @postrider_taken to an error if a missing migration needs the name of another table.
func takenScript(h migration.History) string {
	var checks []string
	for i, m := range h {
		for _, statement := range splitScript(m.Once + m.PerShard) {
			if createTable.MatchString(statement) {
				checks = append(checks, fmt.Sprintf("IF(@postrider_version < %d, %s, NULL)", i+1, takenErrorSQL(statement, "DATABASE()")))
			}
		}
	}
	return "SET @postrider_taken = COALESCE(" + strings.Join(checks, ",\n\t") + ");\n"
}
