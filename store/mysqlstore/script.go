package mysqlstore

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/postrider/postrider/store/internal/migration"
)

const (
	// beginScriptSQL fails if the tables do not have the given version and shards. It stores the
	// shards first, so that an interrupted migration goes on with the same number.
	beginScriptSQL = `CREATE TABLE IF NOT EXISTS postrider_meta (
	name  VARBINARY(64) NOT NULL PRIMARY KEY,
	value BIGINT        NOT NULL,
	CONSTRAINT postrider_script_matches_version_and_shards_of_the_tables CHECK (value <> -1)
) ENGINE = InnoDB;
INSERT IGNORE INTO postrider_meta (name, value) VALUES ('shards', %[2]d), ('version', 0);
UPDATE postrider_meta SET value = -1 WHERE name = 'version' AND value <> %[1]d OR name = 'shards' AND value <> %[2]d;
`
	// fenceRelaysSQL ends the leases of relays that cannot use the new tables.
	fenceRelaysSQL = `UPDATE postrider_cursor SET token = token + 1;
DELETE FROM postrider_member;
`
	setVersionSQL = "REPLACE INTO postrider_meta (name, value) VALUES ('compatible_from', %d), ('version', %d);\n"
)

// Script returns the SQL that does what Migrate does, for tables of the version from. 0 means that
// there are none. 0 shards means 4. The script fails on tables of another version, or
// with another number of shards. If it was interrupted, run it again.
func Script(from, shards int) (string, error) {
	if err := (Options{Shards: shards}).check(); err != nil {
		return "", err
	}
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	return h.Script(from, func() string { return migrationScript(h, from, cmp.Or(shards, defaultShards)) })
}

func migrationScript(h migration.History, from, shards int) string {
	script := fmt.Sprintf(beginScriptSQL, from, shards)
	for _, m := range h[from:] {
		script += m.Script(shards)
	}
	script += "START TRANSACTION;\n" + fmt.Sprintf(setVersionSQL, h.CompatibleFrom(), len(h))
	if from > 0 && h.CompatibleFrom() > from {
		script += fenceRelaysSQL
	}
	return script + "COMMIT;\n"
}

// splitScript returns the statements of a script. By default, a connection takes only one at a time.
func splitScript(script string) []string {
	return strings.Split(strings.TrimSuffix(script, ";\n"), ";\n")
}
