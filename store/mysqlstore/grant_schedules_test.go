package mysqlstore_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/store/mysqlstore"
)

// eachShopBeforeSchedules runs test on tables and roles of the last release without schedules.
func eachShopBeforeSchedules(t *testing.T, test func(*shop)) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		s.must(s.migrate(2))
		s.run(s.db, "DROP TABLE postrider_cron")
		s.run(s.db, "UPDATE postrider_meta SET value = 3 WHERE name = 'version'")
		released, err := os.ReadFile("../../test/compat/testdata/4ca8aa51/roles.mysql.sql")
		s.must(s.script(strings.NewReplacer("`shop`.", "", "`postrider_", "`"+s.config.DBName).Replace(string(released)), err))
		test(s)
	})
}

// enqueueARun uses each privilege that a relay needs for schedules.
func (s *shop) enqueueARun() error {
	table, row := openStore(s, s.config).Schedules(), schedules.Row{Topic: "cleanup", Reached: longAgo}
	if err := table.Declare(s.ctx, []schedules.Row{row}); err != nil {
		return err
	}
	return table.Enqueue(s.ctx, []schedules.Run{schedules.RunOf(&row, "", longAgo.Add(time.Hour))})
}

func TestTheReleasedOwnerAddsSchedulesAfterTheRolesScript(t *testing.T) {
	eachShopBeforeSchedules(t, func(s *shop) {
		owner, meta := s.as("owner"), s.value(metaSQL)
		s.fails(owner.migrate(0), "postrider_cron, so nothing was changed")
		s.fails(owner.script(mysqlstore.Script(3, 2)), "postrider_cron")
		s.fails(owner.runPackaged(vectors.ReadSchema(s, "mysql").Migrate, 0), "postrider_cron")
		s.has(metaSQL, meta)

		s.must(s.grantRoles(2))
		s.must(owner.migrate(0))
		s.isComplete()
		s.must(s.as("relay").enqueueARun())
		s.has("SELECT count(*) FROM postrider_outbox", "1")
	})
}

func TestMigrateGrantsSchedulesLikeTheRolesScript(t *testing.T) {
	eachShopBeforeSchedules(t, func(s *shop) {
		s.must(s.migrate(0))
		granted := s.privileges()
		s.must(s.grantRoles(2))
		if want := s.privileges(); granted != want {
			s.Errorf("after the migration:\n%s\nafter the script:\n%s", granted, want)
		}
	})
}
