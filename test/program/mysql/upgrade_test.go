package mysql_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestUpgradeSaysWhoCanGrantTimers(t *testing.T) {
	t.Parallel()
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		const downgrade = "DROP TABLE postrider_timer; UPDATE postrider_meta SET value = 2 WHERE name = 'version'"
		s := open(t, mysqltest.Database(t, f))
		s.run(0, "migrate up --shards 1")
		s.exec(downgrade)
		user := "up_" + s.root.DBName
		s.exec("CREATE USER " + user + " IDENTIFIED BY '" + password + "'; GRANT SELECT ON " + s.root.DBName + ".* TO " + user +
			"; GRANT ALL ON postrider_meta TO " + user + "; GRANT ALL ON postrider_outbox TO " + user)
		deployer := s.at(s.as(user + ":" + password))
		deployer.run(1, "migrate up", "nothing was changed", "migrate print --roles --shards 1", "as an administrator")

		s.exec("GRANT ALL ON " + s.root.DBName + ".* TO " + user)
		deployer.run(0, "migrate up", "applied 0003_timers", "migrate print --roles")

		s.exec(downgrade)
		code, _, stderr := programs.Run(s, s.environment(), programs.Postrider, "migrate", "up")
		if code != 0 || strings.Contains(stderr, "--roles") {
			t.Errorf("as an administrator: exit code %d:\n%s", code, stderr)
		}
	})
}
