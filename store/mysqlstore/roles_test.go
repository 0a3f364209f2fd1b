package mysqlstore_test

import (
	"database/sql"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// grantRoles creates roles whose names begin with that of the database.
func (s *shop) grantRoles(shards int) error {
	mysqltest.LockRoles(s.TB, s.flavor)
	db := s.config.DBName
	return s.script(mysqlstore.RolesScript(db, shards, mysqlstore.Roles{
		Owner: db + "owner", Writer: db + "writer", Relay: db + "relay", Viewer: db + "viewer", Operator: db + "operator", Consumer: db + "consumer",
	}))
}

// as returns the shop with the login of a user who has only this role.
func (s *shop) as(role string) *shop {
	config, to := s.config.Clone(), " TO "
	if s.flavor == mysqltest.MariaDB {
		to = " FOR "
	}
	role = config.DBName + role
	config.User = role + "_user"
	s.run(s.db, "CREATE USER IF NOT EXISTS "+config.User)
	s.run(s.db, "GRANT "+role+" TO "+config.User)
	s.run(s.db, "SET DEFAULT ROLE "+role+to+config.User)
	return shopAt(s.TB, s.flavor, config)
}

func TestRolesOfRelayAndOperatorSuffice(t *testing.T) {
	testsize.Slow(t)
	suites := []func(*testing.T, conformance.Factory[*sql.Tx]){
		conformance.AdminHistory[*sql.Tx], conformance.Admin[*sql.Tx], conformance.Retention[*sql.Tx], conformance.Sharing[*sql.Tx], conformance.Store[*sql.Tx],
		conformance.Receipts[*sql.Tx],
	}
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		for _, suite := range suites[:testsize.PickWide(1, len(suites))] {
			suite(t, func(t testing.TB, shards int) conformance.Harness[*sql.Tx] {
				s := emptyShop(t, f)
				h := harness(t, s.config, shards)
				s.must(s.grantRoles(shards))
				h.Store, h.Admin = openStore(t, s.as("relay").config), openStore(t, s.as("operator").config).Admin()
				return h
			})
		}
	})
}

func TestRolesOfTheOthersSuffice(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.fails(s.grantRoles(2), "shards")
		for range 2 {
			s.must(s.grantRoles(1))
		}
		owner, consumer := s.as("owner"), s.as("consumer")
		s.run(s.db, "DROP TABLE postrider_meta, postrider_key_lock")
		s.must(owner.migrate(1))
		s.must(mysqlstore.AllowLargePayloads(s.ctx, owner.db))

		tx := s.as("writer").begin()
		s.must(shopWriter.LockKeys(s.ctx, tx, "a"))
		s.must(s.enqueue(tx))
		s.run(tx, "INSERT INTO postrider_outbox (topic, payload) VALUES ('a', '')")
		s.must(tx.Commit())

		s.must(consumer.handle(s.ctx, uuid.New(), func(*sql.Tx) error { return nil }))
		s.run(owner.db, ageInboxSQL)
		_, err := consumer.inbox().Forget(s.ctx, "billing", time.Hour)
		s.must(err)
		_, err = openStore(s, s.as("viewer").config).Admin().Status(s.ctx, admin.StatusOptions{})
		s.must(err)
	})
}

func TestRolesLetAnOperatorErase(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		s.must(s.commit(outbox.Message{Topic: "a", Key: "ann", Payload: []byte("her address")}))
		store := openStore(s, s.as("operator").config).Admin().(interface{ Eraser() erasure.Store }).Eraser()
		plan, err := erasure.NewPlan(s.ctx, store, erasure.Selection{Key: new("ann")}, 1)
		s.must(err)
		_, err = plan.Run(s.ctx, erasure.Options{Keys: true, Progress: s.Logf})
		s.must(err)
		s.has("SELECT LENGTH(payload) FROM postrider_log_0", "0")
	})
}

// The relay reads the audit to tell a deleted cursor from a removed route.
func TestRolesLetARelayGoOnWhereADeletedCursorStood(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		store := openStore(s, s.as("relay").config)
		claim := storage.Claim{Route: "route", Owner: "test", TTL: time.Hour, Topics: []string{"**"}, Start: storage.StartNow}
		lease, err := store.Acquire(s.ctx, claim)
		s.must(err)
		s.must(s.commit(outbox.Message{Topic: "unsent"}))
		_, err = lease.Receive(s.ctx, 1)
		s.must(err)
		s.run(s.db, "DELETE FROM postrider_cursor")
		s.must(lease.Close(s.ctx))
		_, err = store.Acquire(s.ctx, claim)
		s.must(err)
		s.has("SELECT pos FROM postrider_cursor", "0")
	})
}

func TestRolesCanDoNoMore(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		for _, role := range []string{"owner", "writer", "relay", "viewer", "operator", "consumer"} {
			user := s.as(role)
			for statement, allowed := range map[string]string{
				"SELECT * FROM orders":                                                "",
				"CREATE TABLE other (id INT)":                                         "",
				"TRUNCATE postrider_log_0":                                            "owner",
				"SELECT payload FROM postrider_outbox":                                "owner relay viewer operator",
				"SELECT payload FROM postrider_log_0":                                 "owner relay viewer operator",
				"INSERT postrider_outbox SET topic = 'a', payload = ''":               "owner writer relay",
				"SELECT payload FROM postrider_timer":                                 "owner relay viewer operator",
				"UPDATE postrider_timer SET payload = ''":                             "owner writer",
				"DELETE FROM postrider_timer":                                         "owner writer relay operator",
				"INSERT postrider_outbox SET topic = 'a', payload = '', arrival = 99": "owner",
				"UPDATE postrider_outbox SET payload = ''":                            "owner",
				"UPDATE postrider_log_0 SET payload = ''":                             "owner operator",
				"DELETE FROM postrider_log_0":                                         "owner relay",
				"DELETE FROM postrider_cursor":                                        "owner operator",
				"UPDATE postrider_route SET paused_at = NULL":                         "owner operator",
				"UPDATE postrider_audit SET who = ''":                                 "owner",
				"SELECT filter FROM postrider_audit":                                  "owner viewer operator",
				"DELETE FROM postrider_audit":                                         "owner",
				"DELETE FROM postrider_inbox":                                         "owner consumer",
			} {
				if err := s.try(user.db, statement); (err == nil) != slices.Contains(strings.Fields(allowed), role) {
					s.Errorf("%s: %s: %v", role, statement, err)
				}
			}
		}
	})
}

func TestRolesScriptRefusesBadNames(t *testing.T) {
	for _, name := range []string{"a`b", "a\nb", "Public", "public ", "postrider_relay", strings.Repeat("a", 33)} {
		if _, err := mysqlstore.RolesScript("shop", 0, mysqlstore.Roles{Writer: name}); err == nil {
			t.Errorf("a role may have the name %q", name)
		}
	}
}
