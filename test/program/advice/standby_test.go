package advice_test

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

var printedTermination = regexp.MustCompile(`SELECT pg_terminate_backend.*`)

// standbyFixture has a server of its own, whose synchronous standby can be away.
type standbyFixture struct {
	*fixture
	// blind may end the sessions of shop, but cannot see what they wait for.
	shop, blind *fixture
}

func newStandbyFixture(t *testing.T, settings ...string) standbyFixture {
	f := onPostgresAt(t, pgtest.Server(t, settings...).URL("postgres"))
	f.must(f.session.Rollback()) // doctor names only the oldest transaction
	login := func(role, memberOf string) *fixture {
		f.exec(fmt.Sprintf(`CREATE ROLE %s LOGIN PASSWORD 'test' IN ROLE pg_read_all_data, %s`, role, memberOf))
		f.exec(`GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA postrider TO ` + role)
		address, err := url.Parse(f.url)
		f.must(err)
		address.User = url.UserPassword(role, "test")
		db, err := sql.Open("pgx", address.String())
		f.must(err)
		t.Cleanup(func() { f.must(db.Close()) })
		return &fixture{T: t, url: address.String(), db: db}
	}
	return standbyFixture{f, login("shop", "pg_write_all_data"), login("blind", "pg_signal_backend")}
}

func (f standbyFixture) awaitTrue(condition string) {
	f.Helper()
	f.eventually(condition, func() error {
		return programs.Unless(f.runSQL("SELECT "+condition) == "true|", "it is false")
	})
}

// setStandby may be called while the test cleans up.
func (f standbyFixture) setStandby(name string) {
	for _, statement := range []string{`ALTER SYSTEM SET synchronous_standby_names = '` + name + `'`, `SELECT pg_reload_conf()`} {
		_, err := f.db.ExecContext(context.Background(), statement)
		f.must(err)
	}
}

// loseStandby returns once commits wait. They do only after the checkpointer has read the setting.
func (f standbyFixture) loseStandby() {
	f.setStandby("away")
	f.Cleanup(func() { f.setStandby("") })
	f.awaitTrue(`current_setting('synchronous_standby_names') = 'away'`)
	f.exec(`CHECKPOINT`)
}

// awaitOutput runs a command until its output has the text.
func (f *fixture) awaitOutput(text string, args ...string) (out string) {
	f.Helper()
	f.eventually(args[0]+" prints "+text, func() error {
		_, out = f.postrider(args...)
		return programs.Unless(strings.Contains(out, text), "%s", out)
	})
	return out
}

// expectStandbyAdvice waits until the command names the standby. It must not offer to end a session.
func (f standbyFixture) expectStandbyAdvice(args ...string) {
	f.Helper()
	out := f.awaitOutput("Bring the standby back", args...)
	if printedTermination.MatchString(out) || strings.Contains(out, "cancelled a timer") {
		f.Errorf("%s prints:\n%s", args[0], out)
	}
}

const commitWaits = `EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')`

func TestAdviceSparesACommitThatWaitsForAStandby(t *testing.T) {
	t.Parallel()
	status := []string{"status"}
	record := fmt.Sprintf(`INSERT INTO postrider.inbox (consumer, id) VALUES ('billing', '%s')`, uuid.New())
	for name, c := range map[string]struct {
		command []string
		stage   func(standbyFixture) *sql.Tx
	}{
		"timer": {status, func(f standbyFixture) *sql.Tx {
			scheduleOverdueTimer(f.fixture)
			defer f.serve("shop", "orders")
			return f.shop.begin(`DELETE FROM postrider.timer`)
		}},
		"lock": {status, func(f standbyFixture) *sql.Tx {
			return f.shop.begin(`LOCK postrider.cursor IN SHARE MODE; ` + record)
		}},
		"inbox": {status, func(f standbyFixture) *sql.Tx {
			holder := f.shop.begin(record)
			duplicate := f.shop.begin("SELECT 1")
			go func() { _, _ = duplicate.ExecContext(f.Context(), record) }()
			return holder
		}},
		"old transaction": {[]string{"doctor", "--max-transaction", "1ms"}, func(f standbyFixture) *sql.Tx {
			return f.shop.begin(record)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newStandbyFixture(t, "synchronous_commit=local")
			holder := c.stage(f)
			advice := printedTermination.FindString(f.awaitOutput("pg_terminate_backend", c.command...))

			f.loseStandby()
			_, err := holder.Exec(`SET LOCAL synchronous_commit = on`)
			f.must(err)
			committed := make(chan error, 1)
			go func() { committed <- holder.Commit() }()
			f.awaitTrue(commitWaits)
			if ended := f.runSQL(advice) + f.blind.runSQL(advice); ended != "" {
				t.Fatalf("the session is ended by: %s", advice)
			}
			f.expectStandbyAdvice(c.command...)

			f.setStandby("")
			f.must(<-committed)
		})
	}
}

func TestWithoutAStandbyTheAdviceNeedsNoStatistics(t *testing.T) {
	t.Parallel()
	f := newStandbyFixture(t)
	f.shop.begin(`LOCK postrider.cursor IN SHARE MODE`)
	advice := printedTermination.FindString(f.blind.awaitOutput("pg_terminate_backend", "status"))
	if ended := f.blind.runSQL(advice); ended != "true|" {
		t.Errorf("%s returns %q", advice, ended)
	}
}

func TestStatusSaysThatAFiringWaitsForAStandby(t *testing.T) {
	t.Parallel()
	f := newStandbyFixture(t)
	scheduleOverdueTimer(f.fixture)
	delay := f.begin(`SELECT FROM postrider.timer FOR UPDATE`)
	f.serve("shop", "orders")
	f.loseStandby()
	f.must(delay.Rollback())
	f.awaitTrue(`EXISTS (SELECT FROM postrider.timer AS t, pg_stat_activity WHERE backend_xid = t.xmax AND wait_event = 'SyncRep')`)

	f.expectStandbyAdvice("status")
	if messages := f.messages(); len(messages) > 0 {
		t.Errorf("no standby has %v", messages)
	}
	f.setStandby("")
	f.await(states{"shop/it's 4711": sent})
}
