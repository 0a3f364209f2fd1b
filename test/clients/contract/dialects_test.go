//go:build unix

package contract

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// These pairs have a handler with a transaction and one without, in the languages that start fastest.
var fastPairs = []placement{
	{postgres: []variant{{golang, inTransaction}}, mysql: []variant{{node, call}}},
	{postgres: []variant{{golang, call}}, mysql: []variant{{golang, untyped}}},
}

// chooseOnPostgres is like choose for every variant, but its sample starts fast.
func chooseOnPostgres(t *testing.T) []variant {
	return choose(t, everyVariant, func([]variant, string) []variant { return []variant{{golang, inTransaction}, {golang, call}} })
}

var typedInGo = []selector{variant{golang, inTransaction}, variant{golang, call}, variant{golang, batch}}

func (s scope) onMySQL() scope {
	return s.except("Go's typed handlers need PostgreSQL", typedInGo...)
}

func (s scope) onSQLite() scope {
	return s.onMySQL().except("only Go and Django have workers on SQLite", node, threads, asyncio)
}

// onEachDatabase runs a scenario for every variant, on PostgreSQL and MySQL. Its sample is one of the fast pairs, and
// the extra variants on PostgreSQL.
func onEachDatabase(t *testing.T, scenario func(*testing.T, variant, *database), extra ...variant) {
	pair := testsize.OneOf(t.Name(), fastPairs...)[0]
	p := placement{mysql: everyVariant.onMySQL().variants()}
	p.postgres = choose(t, everyVariant, func([]variant, string) []variant { return slices.Concat(pair.postgres, extra) })
	if runsSample() {
		p.mysql = pair.mysql
	}
	p.run(t, scenario)
}

// eachAlsoOnMySQLAndSQLite is like each, and adds these databases. Its sample has one variant on MySQL, and one of
// each language on SQLite.
func eachAlsoOnMySQLAndSQLite(t *testing.T, s scope, scenario func(*testing.T, variant, *database)) {
	p := placement{postgres: choose(t, s, sample), mysql: s.onMySQL().variants(), sqlite: s.onSQLite().variants()}
	if runsSample() {
		p.mysql, p.sqlite = shuffled(p.mysql, t.Name())[:1], onePerLanguage(p.sqlite, t.Name())
	}
	p.run(t, scenario)
}

// placement has the variants to run on each database.
type placement struct{ postgres, mysql, sqlite []variant }

func (p placement) run(t *testing.T, scenario func(*testing.T, variant, *database)) {
	anywhere := slices.Concat(p.postgres, p.mysql, p.sqlite)
	chosen := slices.DeleteFunc(everyVariant.variants(), func(v variant) bool { return !slices.Contains(anywhere, v) })
	runVariants(t, chosen, func(t *testing.T, v variant) {
		if slices.Contains(p.postgres, v) {
			t.Run("postgres", func(t *testing.T) { scenario(t, v, v.postgres(t)) })
		}
		if slices.Contains(p.mysql, v) {
			mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
				server := mysqltest.Server(t, f) // the shared one has too few connections
				scenario(t, v, v.mysql(t, server.Database(t)).loggingUnsent())
			})
		}
		if slices.Contains(p.sqlite, v) {
			t.Run("sqlite", func(t *testing.T) { scenario(t, v, v.sqlite(t).loggingUnsent()) })
		}
	})
}

// loggingUnsent makes a failed test show the unsent messages, as each database of PostgreSQL does.
func (db *database) loggingUnsent() *database {
	t := db.t
	t.Cleanup(func() {
		if t.Failed() {
			command := exec.Command(binary(), "list", "--wide", "--state", "pending,retrying,blocked,failed", "--db", db.url)
			output, err := command.CombinedOutput() // the test's context has ended
			t.Logf("the unsent messages (error: %v):\n%s", err, output)
		}
	})
	return db
}

// heldShards returns a query for the number of leases that have not expired.
func (db *database) heldShards() string {
	if db.isMySQL() {
		return "SELECT count(*) FROM @cursor WHERE expires > UNIX_TIMESTAMP(NOW(6)) * 1000000"
	}
	return "SELECT count(*) FROM @cursor WHERE lease_until > clock_timestamp()"
}

// list returns what the command finds. Unlike the view messages, it works on each database.
func (db *database) list(filter ...string) []admin.Item {
	db.t.Helper()
	var page admin.Page
	check(db.t, json.Unmarshal([]byte(db.operate(append([]string{"list", "--json"}, filter...)...)), &page))
	return page.Messages
}

// awaitStanding is like awaitState, but works on each database.
func (db *database) awaitStanding(handler string, m outbox.Message, want outbox.State) (got admin.Standing) {
	db.t.Helper()
	eventually(db.t, fmt.Sprintf("message %s of %s is %s", m.Key, m.Topic, want), func() error {
		found := db.list("--route", db.route(handler), m.ID.String())
		if len(found) != 1 {
			return fmt.Errorf("the command lists %+v", found)
		}
		got = found[0].Standing
		return programs.Unless(got.State == want, "it is %+v", got)
	})
	return got
}

// awaitAllSent waits until no message is unsent or has failed.
func (db *database) awaitAllSent() {
	db.t.Helper()
	db.await(0, "SELECT count(*) FROM @parked")
	eventually(db.t, "all messages are sent", func() error {
		unsent := db.list("--state", "pending,retrying,blocked,failed")
		return programs.Unless(len(unsent) == 0, "these are not: %+v", unsent)
	})
}
