package mysqlstore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/migration"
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
DELETE FROM postrider_meta WHERE ` + isTimersMark + `;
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
		return surveyScript(h, from, strconv.Itoa(shards)) + stopSQL + laterTablesScript(h) + migrationScript(h, from, shards) + endScript(h)
	})
}

func migrationScript(h migration.History, from, shards int) string {
	script := beginScriptSQL
	for _, m := range h[from:] {
		script += m.Script(shards)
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

const (
	fromTables = "FROM information_schema.tables WHERE table_schema = DATABASE()"
	isLogTable = "table_name REGEXP '^postrider_log_[0-9]+$'"

	readMetaSQL = `SELECT LEAST(COALESCE(MAX(IF(name = 'version', value, NULL)), 0), IF(MAX(` + isTimersMark + `), 2, 2147483647)),
	MAX(IF(name = 'compatible_from', value, NULL)), MAX(IF(name = 'shards', value, NULL))
	INTO @postrider_version, @postrider_compatible, @postrider_shards FROM postrider_meta`

	// findRowsSQL builds a query for a table that has rows, except those that a migration writes.
	findRowsSQL = `(SELECT CONCAT('SELECT COALESCE(', GROUP_CONCAT('(SELECT ''', table_name, ''' FROM ', table_name,
		IF(table_name = 'postrider_counter', ' WHERE last_seq > 0', ''), ' LIMIT 1)'), ') INTO @postrider_filled')
	` + fromTables + ` AND (table_name IN (%s) OR ` + isLogTable + `))`

	// shardsSQL has the numbers of the shards in its column n.
	shardsSQL = `WITH RECURSIVE shard (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM shard WHERE n + 1 < @postrider_shards)`

	// verdictSQL has errors of at most 200 characters, which is what stopSQL can show.
	verdictSQL = `SET @postrider_error = CASE
	WHEN COALESCE(@postrider_compatible, @postrider_version) > %[1]d THEN 'the outbox tables were migrated by a later version: upgrade Postrider'
	WHEN @postrider_taken IS NOT NULL THEN @postrider_taken
	WHEN @postrider_filled IS NOT NULL THEN CONCAT('postrider_meta is empty but ', @postrider_filled,
		' has rows: this may be a partial restore. Finish the restore, or see Missing tables in docs/operate/mysql.md')
	WHEN @postrider_version < %[2]d THEN 'this script is for tables of version %[2]d or later: print it again without --from'
	WHEN @postrider_shards <> NULLIF(%[3]s, 0) THEN CONCAT('the tables were created with ', @postrider_shards, ' shards, which cannot be changed to %[3]s')
	END;
SET @postrider_error = COALESCE(@postrider_error, CONCAT('table ', @postrider_missing,
	' is missing, or this user has no privilege on it. Run postrider doctor, which says what may be lost'));
`
)

func hasTable(name string) string {
	return "EXISTS (SELECT 1 " + fromTables + " AND table_name = " + name + ")"
}

// surveyScript changes no table. It sets @postrider_version, @postrider_shards, and @postrider_error if
// the migration must not run. shards is the wanted number, or "0". Tables without a version are from a
// schema-only dump if they are all empty.
func surveyScript(h migration.History, from int, shards string) string {
	var withData []string
	expected := "SELECT CONCAT('postrider_log_', n) AS name, 1 AS since FROM shard"
	for i := range h {
		for _, table := range tablesOf(h[i:i+1], 0) {
			// The catalog hides a later table from roles that are older than it.
			if !slices.ContainsFunc(laterTables, func(t laterTable) bool { return t.fullName() == table }) {
				expected += fmt.Sprintf("\n\tUNION ALL SELECT '%s', %d", table, i+1)
			}
			if !strings.HasSuffix(table, "_lock") {
				withData = append(withData, literal(table))
			}
		}
	}
	return `SET @postrider_version = 0, @postrider_compatible = NULL, @postrider_shards = NULL, @postrider_filled = NULL,
	@postrider_logs = (SELECT COUNT(*) ` + fromTables + ` AND ` + isLogTable + `), @postrider_concat = @@group_concat_max_len;
` + runIf(hasTable("'postrider_meta'"), literal(readMetaSQL)) + takenScript(h) +
		"SET group_concat_max_len = 65536;\n" +
		runIf("@postrider_taken IS NULL AND @postrider_shards IS NULL AND (@postrider_logs > 0 OR "+hasTable("'postrider_counter'")+")", fmt.Sprintf(findRowsSQL, strings.Join(withData, ", "))) +
		fmt.Sprintf(`SET group_concat_max_len = @postrider_concat,
	@postrider_shards = CAST(COALESCE(@postrider_shards, NULLIF(@postrider_logs, 0), NULLIF(%s, 0), %d) AS SIGNED);
SET @postrider_missing = (%s
	SELECT MIN(name) FROM (%s) AS expected
	WHERE @postrider_version BETWEEN since AND %d AND CAST(name AS BINARY) NOT IN (SELECT CAST(table_name AS BINARY) %s));
`, shards, defaultShards, shardsSQL, expected, len(h), fromTables) + fmt.Sprintf(verdictSQL, len(h), from, shards)
}
