package mysqlstore

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/db/mysqltimers"
	"github.com/postrider/postrider/store/internal/migration"
)

// These parts of a migration use the variables of surveyScript.
const (
	// stopSQL fails with the survey's error. Outside stored programs there is no conditional SIGNAL,
	// but the server quotes an invalid value in its error.
	stopSQL = "SET sql_notes = COALESCE(@postrider_error, IF(@@sql_notes, 'ON', 'OFF'));\n"

	// beginScriptSQL stores the shards first, so that an interrupted migration goes on with the same
	// number. Scripts of earlier releases rely on the constraint.
	beginScriptSQL = `CREATE TABLE IF NOT EXISTS postrider_meta (
	name  VARBINARY(64) NOT NULL PRIMARY KEY,
	value BIGINT        NOT NULL,
	CONSTRAINT postrider_script_matches_version_and_shards_of_the_tables CHECK (value <> -1)
) ENGINE = InnoDB;
INSERT IGNORE INTO postrider_meta (name, value) VALUES ('shards', @postrider_shards), ('version', 0);
`
	// fenceRelaysSQL ends the leases of relays that cannot use the new tables.
	fenceRelaysSQL = `UPDATE postrider_cursor SET token = token + 1 WHERE @postrider_version < %[1]d;
DELETE FROM postrider_member WHERE @postrider_version < %[1]d;
`
	setVersionSQL = `INSERT INTO postrider_meta (name, value) VALUES ('compatible_from', %[1]d), ('version', %[2]d)
	ON DUPLICATE KEY UPDATE value = GREATEST(value, IF(name = 'version', %[2]d, %[1]d));
`
)

// Script returns SQL that is equivalent to Migrate, for tables at version from or later. If from is
// 0, the tables need not exist. If shards is 0, it means 4. The script fails on older tables, or on
// tables with a different number of shards. It is safe to rerun, even after an interruption.
func Script(from, shards int) (string, error) {
	if err := (Options{Shards: shards}).check(); err != nil {
		return "", err
	}
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	shards = cmp.Or(shards, defaultShards)
	return h.Script(from, func() string {
		return surveyScript(h, from, strconv.Itoa(shards)) + stopSQL + migrationScript(h, from, shards) + endScript(h)
	})
}

func migrationScript(h migration.History, from, shards int) string {
	script := beginScriptSQL
	for _, m := range h[from:] {
		script += m.Script(shards)
		if m.Name == mysqltimers.Migration {
			script += mysqltimers.UnmarkSQL + ";\n"
		}
	}
	return script
}

func endScript(h migration.History) string {
	script := fillKeyLocks + fillInboxLocks + "START TRANSACTION;\n" + fmt.Sprintf(setVersionSQL, h.CompatibleFrom(), len(h))
	if h.CompatibleFrom() > 1 {
		script += fmt.Sprintf(fenceRelaysSQL, h.CompatibleFrom())
	}
	return script + "COMMIT;\n"
}

// A schema-only dump leaves the lock tables empty.
var fillKeyLocks, fillInboxLocks = fillLocks("postrider_key_lock", 128), fillLocks("postrider_inbox_lock", 64)

// fillLocks gives a lock table its root² rows. It counts first, because INSERT would wait for each
// row that a transaction has locked.
func fillLocks(table string, root int) string {
	insert := fmt.Sprintf(`INSERT IGNORE INTO %s (bucket)
	WITH RECURSIVE digit (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM digit WHERE n < %d)
	SELECT a.n * %d + b.n FROM digit a, digit b ORDER BY 1`, table, root-1, root)
	return "SELECT COUNT(*) INTO @postrider_locks FROM " + table + ";\n" + runIf(fmt.Sprint("@postrider_locks < ", root*root), literal(insert))
}

// inboxTables returns the statements that create the inbox's tables.
func inboxTables(h migration.History) (statements []string) {
	for _, s := range splitScript(h[0].Once) {
		if strings.Contains(s, "IF NOT EXISTS postrider_inbox") {
			statements = append(statements, s)
		}
	}
	return statements
}

// runIf returns a script that runs a statement only if the condition holds. Both are SQL expressions.
func runIf(condition, statement string) string {
	return "SET @postrider_change = IF(" + condition + ", " + statement + `, 'DO 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;
`
}

// literal quotes our own SQL, which has no backslashes.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// splitScript returns the statements of a script. By default, a connection takes only one at a time.
func splitScript(script string) []string {
	return strings.Split(strings.TrimSuffix(script, ";\n"), ";\n")
}
