package compat

import (
	"context"
	"database/sql"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// The owner migrates, and nobody runs the script for the roles again unless the migration asks for it.
// Each role still does its work.
func TestReleasedGrants(t *testing.T) {
	eachSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as := releasedRoles(t, version, db)
		migrateAsOwner(t, version, db, as)
		finishStored(t, version, as)
		if dialect(kind) == "mysql" {
			writeToMySQL(t, as)
		} else {
			if _, err := connect(t, as("writer")).ExecContext(t.Context(), `SELECT postrider.enqueue_text('other', '{}', headers => '{"a":"b"}')`); err != nil {
				t.Error(err)
			}
			finishAdopted(t, db, as)
		}
		for _, args := range []string{"status", "list", "show 0/1", "audit", "route list"} {
			succeed(t, as("viewer"), strings.Fields(args)...)
		}
		for _, args := range []string{"pause orders", "replay --route orders --key s1 --yes", "resume orders", "route remove audit --force --yes"} {
			succeed(t, as("operator"), strings.Fields(args)...)
		}
		if version != second { // see TestWhoMayErase
			succeed(t, as("operator"), "erase", "--key", "s2", "--keys-too", "--yes")
		}
	}, "postgres", "mysql")
}

// The plain INSERT of database/sql needs neither a migration nor a new grant.
func TestReleasedGrantsAndDirectSQL(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		var with pgstore.DirectSQL
		if err := connect(t, db).QueryRowContext(t.Context(), `SELECT value::int FROM postrider.meta WHERE name = 'shards'`).Scan(&with.Shards); err != nil {
			t.Fatal(err)
		}
		if err := sqltx.InTx(t.Context(), connect(t, releasedRoles(t, version, db)("writer")), func(tx *sql.Tx) error {
			return outbox.NewWriter(with).Enqueue(t.Context(), tx, outbox.Message{Topic: "t", Key: "k"})
		}); err != nil {
			t.Error(err)
		}
	}, "postgres")
}

// The functions of later migrations work with the released grants, also if the released script runs
// after the migration. They let no role do another one's work.
func TestReleasedGrantsAndNewFunctions(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		for _, scriptFirst := range []bool{true, false} {
			db := released(t, version, kind)
			if !scriptFirst {
				succeed(t, db, "migrate", "up")
			}
			as := releasedRoles(t, version, db)
			succeed(t, as("owner"), "migrate", "up")
			for sql, may := range map[string]string{
				`SELECT postrider.enqueue('t', '{}') IS NOT NULL`:        "writer",
				`SELECT (SELECT count(*) FROM postrider.enqueued()) = 0`: "writer",
				`SELECT id IN (SELECT e.id FROM postrider.enqueued() AS e WHERE e.id = m.id) FROM postrider.enqueue_message('t', '{}', 1) AS m (id)`: "writer",
				`SELECT postrider.inbox_record('new', gen_random_uuid())`:                                                                            "consumer",
				`SELECT cardinality(postrider.inbox_claim('new', ARRAY[gen_random_uuid()])) = 1`:                                                     "consumer",
				`SELECT postrider.inbox_forget('new', '1 day') = 0`:                                                                                  "consumer",
			} {
				for _, role := range []string{"writer", "consumer", "viewer"} {
					var right bool
					err := connect(t, as(role)).QueryRowContext(t.Context(), sql).Scan(&right)
					if denied := err != nil && strings.Contains(err.Error(), "permission denied"); role == may && !right || role != may && !denied {
						t.Errorf("%s: %s: %t, %v", role, sql, right, err)
					}
				}
			}
		}
	}, "postgres")
}

// A roles script before 0.7.0 may have revoked the function that workers need.
func TestTheMigrationLetsConsumersClaim(t *testing.T) {
	only(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as := releasedRoles(t, version, db)
		column(t, connect(t, db), `REVOKE ALL ON FUNCTION postrider.inbox_claim FROM PUBLIC`)
		succeed(t, as("owner"), "migrate", "up")
		expectColumn(t, connect(t, as("consumer")), `SELECT cardinality(postrider.inbox_claim('new', ARRAY[gen_random_uuid()]))`, "1")
	}, "postgres")
}

// A released relay role can make producers notify, and a released writer does so. If the released script
// runs after the migration, it may take the first away.
func TestReleasedGrantsAndWaking(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		for _, scriptFirst := range []bool{true, false} {
			db := released(t, version, kind)
			if !scriptFirst {
				succeed(t, db, "migrate", "up")
			}
			as := releasedRoles(t, version, db)
			succeed(t, as("owner"), "migrate", "up")
			arms := db
			if scriptFirst {
				arms = as("relay")
			}
			column(t, connect(t, arms), `SELECT setval('postrider.wake_budget', 1)`)
			if scriptFirst {
				expectColumn(t, connect(t, arms), `SELECT budget FROM postrider.idle_state(true)`, "1")
			}
			column(t, connect(t, as("writer")), `SELECT postrider.enqueue('t', '')`)
			expectColumn(t, connect(t, db), `SELECT last_value FROM postrider.wake_budget`, "0")
		}
	}, "postgres")
}

// The migration grants timers and schedules to the released roles.
func TestReleasedGrantsAndTimers(t *testing.T) {
	eachSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as := releasedRoles(t, version, db)
		succeed(t, as("owner"), "migrate", "up")
		handles := map[string]*sql.DB{}
		for _, role := range roles[1:] {
			handles[role] = connect(t, as(role))
		}
		for sql, may := range map[string]string{
			`SELECT postrider.schedule('t', '{}', 'k', not_before => now())`:      "writer",
			`SELECT postrider.cancel('t', 7)`:                                     "writer",
			`SELECT postrider.next_timer(now(), now())`:                           "relay",
			`SELECT postrider.await_timer(now(), now(), now())`:                   "relay",
			`SELECT postrider.fire_timers('-infinity', '-infinity', 1, 1, '1 s')`: "relay",
			`SELECT FROM postrider.timer`:                                         "relay viewer operator",
			`SELECT FROM postrider.cron`:                                          "relay viewer operator",
			`INSERT INTO postrider.cron SELECT * FROM postrider.cron LIMIT 0`:     "relay",
			`UPDATE postrider.cron SET route = ''`:                                "relay operator",
			`SELECT postrider.cron_enqueue('t', '', now(), gen_random_uuid())`:    "relay",
			`DELETE FROM postrider.timer`:                                         "operator",
		} {
			for role, handle := range handles {
				_, err := handle.ExecContext(t.Context(), sql)
				denied := err != nil && strings.Contains(err.Error(), "permission denied")
				if allowed := strings.Contains(may, role); (allowed && err != nil) || (!allowed && !denied) {
					t.Errorf("%s: %s: %v", role, sql, err)
				}
			}
		}
	}, "postgres")
}

// A program may call MigrateInbox at each start, with a role that may not add the inbox's functions.
func TestMigrateInboxWithReleasedGrants(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as := releasedRoles(t, version, db)
		succeed(t, as("relay"), "migrate", "up", "--inbox-only")
		succeed(t, as("owner"), "migrate", "up", "--inbox-only")
		if _, err := connect(t, as("consumer")).ExecContext(t.Context(), `SELECT postrider.inbox_record('new', gen_random_uuid())`); err != nil {
			t.Error(err)
		}
		succeed(t, as("owner"), "migrate", "up")
	}, "postgres")
}

var (
	roles     = []string{"owner", "writer", "relay", "viewer", "operator", "consumer"}
	roleNames = regexp.MustCompile(`postrider_(` + strings.Join(roles, "|") + `)`)
)

// releasedRoles runs the released script for the roles. as returns the URL for one of them.
func releasedRoles(t *testing.T, version, db string) (as func(role string) string) {
	t.Helper()
	if mysqlurl.Is(db) {
		return releasedMySQLRoles(t, version, db)
	}
	script, err := os.ReadFile("testdata/" + version + "/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	handle := connect(t, db)
	exec := func(sql string) {
		if _, err := handle.ExecContext(context.WithoutCancel(t.Context()), sql); err != nil {
			t.Fatal(err)
		}
	}
	// Roles belong to the whole server, so their names get the random end of the database's name.
	prefix := "r" + u.Path[len(u.Path)-8:] + "_"
	// The scripts before 0.6.0 name enqueue without a signature, which the server refuses after the migration.
	enqueue := column(t, handle, `SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc WHERE proname = 'enqueue'`)[0]
	withSignatures := strings.NewReplacer(`"postrider".enqueue,`, enqueue+",",
		`.enqueue'::regproc,`, `.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)'::regprocedure,`)
	exec(roleNames.ReplaceAllString(withSignatures.Replace(string(script)), prefix+"$1"))
	for _, role := range roles {
		t.Cleanup(func() { exec(`DROP OWNED BY ` + prefix + role + ` CASCADE; DROP ROLE ` + prefix + role) })
		exec(`ALTER ROLE ` + prefix + role + ` LOGIN PASSWORD 'for-the-test'`)
	}
	return func(role string) string {
		login := *u
		login.User = url.UserPassword(prefix+role, "for-the-test")
		return login.String()
	}
}
