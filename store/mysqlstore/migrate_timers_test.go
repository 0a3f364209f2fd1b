package mysqlstore_test

import (
	"cmp"
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/store/mysqlstore"
)

const (
	metaSQL = "SELECT GROUP_CONCAT(name, value ORDER BY name) FROM postrider_meta"
	// skipTimersSQL does what 0.7.0 did on tables of version 2 if it could not create the table of timers.
	skipTimersSQL = "REPLACE INTO postrider_meta (name, value) VALUES ('version', 3), ('timers_skipped', 1)"
)

func TestMigratorsRefuseUntilAUserMayCreateTimers(t *testing.T) {
	eachShopBeforeTimers(t, func(s *shop) {
		owner, complete := s.as("owner"), ""
		for _, before := range []string{"DO 0", skipTimersSQL} {
			for _, migrate := range []func(*shop) error{
				func(user *shop) error { return user.migrate(0) },
				func(user *shop) error { return user.script(mysqlstore.Script(2, 2)) },
				func(user *shop) error { return user.runPackaged(vectors.ReadSchema(s, "mysql").Migrate, 0) },
			} {
				s.run(s.db, before)
				meta := s.value(metaSQL)
				s.fails(s.usable(), "lack 0003_timers, 0004_left_calls")
				s.fails(migrate(owner), "postrider_timer")
				s.has(metaSQL, meta)

				s.must(migrate(s))
				s.isComplete()
				complete = cmp.Or(complete, s.value(metaSQL))
				s.has(metaSQL, complete)
				s.must(s.as("relay").migrate(0)) // a program may migrate at each start

				s.run(s.db, "DROP TABLE postrider_timer")
				s.fails(s.grantRoles(2), "postrider_timer") // the script does not hide a loss
				s.fails(s.migrate(0), "may be lost: timers")
				_, _ = s.db.ExecContext(s.ctx, "REVOKE ALL ON postrider_timer FROM "+s.config.DBName+"owner") // only Migrate grants
				s.run(s.db, "UPDATE postrider_meta SET value = 2 WHERE name = 'version'")
			}
		}
	})
}

func TestTheScriptFromVersion3RefusesTablesWithoutTimers(t *testing.T) {
	eachShopBeforeTimers(t, func(s *shop) {
		s.run(s.db, skipTimersSQL)
		s.fails(s.script(mysqlstore.Script(3, 2)), "print it again without --from")
	})
}

func TestRolesScriptLetsTheReleasedOwnerAddTimers(t *testing.T) {
	eachShopBeforeTimers(t, func(s *shop) {
		s.must(s.grantRoles(2))
		s.must(s.as("owner").script(mysqlstore.Script(2, 2)))
		s.isComplete()
		s.must(s.as("writer").schedule(timerOf("k", longAgo)))
		s.fire(s.as("relay").firer(), 1, 0)
	})
}
