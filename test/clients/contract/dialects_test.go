//go:build unix

package contract

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// These samples have a handler with a transaction and one without, in the languages that start fastest.
var (
	postgresSample = []variant{{golang, inTransaction}, {golang, call}}
	mysqlSample    = []variant{{golang, untyped}, {node, call}}
)

// chooseOnPostgres is like choose for every variant, but with a smaller sample.
func chooseOnPostgres(t *testing.T) []variant {
	testsize.Slow(t)
	t.Parallel()
	if runsSample() {
		return postgresSample
	}
	return everyVariant.variants()
}

// onEachDatabase runs a scenario for every variant, on PostgreSQL and MySQL. Below full size it runs the two samples,
// and the extra variants on PostgreSQL.
func onEachDatabase(t *testing.T, scenario func(*testing.T, variant, *database), extra ...variant) {
	onPostgres := slices.Concat(chooseOnPostgres(t), extra)
	onMySQL := everyVariant.except("Go's typed handlers need PostgreSQL",
		variant{golang, inTransaction}, variant{golang, call}, variant{golang, batch}).variants()
	if runsSample() {
		onMySQL = mysqlSample
	}
	chosen := slices.DeleteFunc(everyVariant.variants(), func(v variant) bool {
		return !slices.Contains(onPostgres, v) && !slices.Contains(onMySQL, v)
	})
	runVariants(t, chosen, func(t *testing.T, v variant) {
		if slices.Contains(onPostgres, v) {
			t.Run("postgres", func(t *testing.T) { scenario(t, v, v.postgres(t)) })
		}
		if slices.Contains(onMySQL, v) {
			mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
				server := mysqltest.Server(t, f) // the shared one has too few connections
				scenario(t, v, v.mysql(t, server.Database(t)))
			})
		}
	})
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

// awaitAllSent waits until no message is unsent or has failed.
func (db *database) awaitAllSent() {
	db.t.Helper()
	db.await(0, "SELECT count(*) FROM @parked")
	eventually(db.t, "all messages are sent", func() error {
		unsent := db.list("--state", "pending,retrying,blocked,failed")
		return programs.Unless(len(unsent) == 0, "these are not: %+v", unsent)
	})
}
