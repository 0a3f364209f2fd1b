package mysqlstore_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/store/mysqlstore"
)

const tableNamesSQL = "SELECT GROUP_CONCAT(table_name) FROM information_schema.tables WHERE table_schema = DATABASE()"

func (s *shop) grantsNothingOn(table string) {
	s.Helper()
	s.has("SELECT COUNT(*) FROM mysql.tables_priv WHERE db = DATABASE() AND table_name = '"+table+"'", "0")
}

func TestNoScriptAdoptsAnApplicationsTable(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		migrated, s := emptyShop(t, f), emptyShop(t, f)
		s.must(migrated.migrate(1))
		for table := range strings.SplitSeq(migrated.value(tableNamesSQL), ",") {
			s.run(s.db, "CREATE TABLE "+table+" (id INT PRIMARY KEY, payload TEXT)")
			want := "table " + table + " is not the outbox's"
			if table == "postrider_meta" {
				want = "Unknown column"
			}
			s.fails(s.migrate(1), want)
			s.fails(s.script(mysqlstore.Script(0, 1)), want)
			s.fails(s.grantRoles(1), "")
			s.grantsNothingOn(table)
			s.has(tableNamesSQL, table)
			s.run(s.db, "DROP TABLE "+s.value(tableNamesSQL))
		}
	})
}

func TestAnUpgradeGrantsNothingOnAnApplicationsTimers(t *testing.T) {
	for name, before := range map[string]string{
		"version 2":      "UPDATE postrider_meta SET value = 2 WHERE name = 'version'",
		"timers skipped": skipTimersSQL,
	} {
		t.Run(name, func(t *testing.T) {
			eachShop(t, func(s *shop) {
				s.run(s.db, before)
				s.run(s.db, "DROP TABLE postrider_timer")
				s.run(s.db, "CREATE TABLE postrider_timer (id INT PRIMARY KEY)")
				s.run(s.db, "CREATE ROLE "+s.config.DBName+"old")
				s.run(s.db, "GRANT SELECT ON postrider_log_0 TO "+s.config.DBName+"old")
				s.fails(s.migrate(1), "rename it, or give the outbox a database of its own")
				s.fails(s.grantRoles(1), "rename it")
				s.grantsNothingOn("postrider_timer")

				s.run(s.db, "RENAME TABLE postrider_timer TO egg_timer")
				s.must(s.migrate(1))
				s.must(s.grantRoles(1))
			})
		})
	}
}
