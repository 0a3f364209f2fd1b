package mysqlstore_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

func (s *shop) downgradeToNoTimers() {
	s.run(s.db, "DROP TABLE postrider_timer, postrider_cron")
	s.run(s.db, "UPDATE postrider_meta SET value = 2 WHERE name = 'version'")
}

// eachShopBeforeTimers runs test on tables and roles of the last release without timers.
func eachShopBeforeTimers(t *testing.T, test func(*shop)) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		s.must(s.migrate(2))
		s.downgradeToNoTimers()
		released, err := os.ReadFile("../../test/compat/testdata/986af91a/roles.mysql.sql")
		s.must(s.script(strings.NewReplacer("`shop`.", "", "`postrider_", "`"+s.config.DBName).Replace(string(released)), err))
		test(s)
	})
}

// privileges lists those on single tables and columns.
func (s *shop) privileges() string {
	rows, err := s.db.Query(`SELECT CONCAT_WS(' ', user, table_name, table_priv) FROM mysql.tables_priv WHERE db = DATABASE()
		UNION SELECT CONCAT_WS(' ', user, table_name, column_name, column_priv) FROM mysql.columns_priv WHERE db = DATABASE() ORDER BY 1`)
	s.must(err)
	var all strings.Builder
	for rows.Next() {
		var line string
		s.must(rows.Scan(&line))
		all.WriteString(line + "\n")
	}
	s.must(rows.Err())
	return all.String()
}

func TestMigrateGrantsTimersLikeTheRolesScript(t *testing.T) {
	eachShopBeforeTimers(t, func(s *shop) {
		// The first run grants, but does not set the version.
		killed := s.watched(func(packet string) error {
			if strings.HasSuffix(packet, "START TRANSACTION") {
				return os.ErrClosed
			}
			return nil
		})
		s.fails(killed.migrate(0), "migrate")
		s.must(s.migrate(0))
		granted := s.privileges()
		s.must(s.grantRoles(2))
		if want := s.privileges(); granted != want {
			s.Errorf("after the migration:\n%s\nafter the script:\n%s", granted, want)
		}
		s.must(s.as("writer").schedule(timerOf("k", longAgo)))
		s.fire(s.as("relay").firer(), 1, 0)
	})
}

func TestReleasedGrantsLackOnlyTimersAndSchedules(t *testing.T) {
	eachShopBeforeTimers(t, func(s *shop) {
		owner := s.as("owner")
		deployer := s.config.Clone()
		deployer.User = deployer.DBName + "_deployer"
		s.run(s.db, "CREATE USER "+deployer.User)
		s.run(s.db, "GRANT ALL ON "+deployer.DBName+".* TO "+deployer.User)
		s.must(shopAt(s.TB, s.flavor, deployer).migrate(0))

		s.must(owner.migrate(0))
		s.must(owner.runPackaged(vectors.ReadSchema(s, "mysql").Migrate, 0))
		s.must(mysqlstore.AllowLargePayloads(s.ctx, owner.db))
		s.must(s.as("writer").commit(outbox.Message{Topic: "orders"}))
		s.fails(s.as("writer").schedule(timerOf("k", longAgo)), "migrate print --roles")
		_, err := openStore(s, s.as("viewer").config).Admin().Status(s.ctx, admin.StatusOptions{})
		s.must(err)

		table := s.as("operator").timerTable()
		_, fire := s.as("relay").firer().Fire(s.ctx)
		_, summary := table.Summary(s.ctx)
		_, scan := table.Scan(s.ctx, timers.Query{Limit: 1})
		_, remove := table.Delete(s.ctx, []timers.Timer{{Timer: timerOf("k", longAgo)}}, &admin.Entry{})
		for _, err := range []error{fire, summary, scan, remove} {
			if !errors.Is(err, timers.ErrDenied) {
				s.Errorf("got %v, want timers.ErrDenied", err)
			}
		}
		if err := s.as("relay").enqueueARun(); !errors.Is(err, schedules.ErrDenied) {
			s.Errorf("got %v, want schedules.ErrDenied", err)
		}
	})
}
