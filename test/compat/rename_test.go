package compat

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/deployment"
)

// Each version finds a route under the names that the other has given it.
func TestRenamesInAnUpgradeAndARollback(t *testing.T) {
	withPrevious(t, "sqlite", func(d *deployment.Deployment, previous string) {
		current, sent := d.Binary, 0
		d.Run(0, "migrate up --shards 2")
		// deploy runs one relay, which must send only what is new.
		deploy := func(binary, name, from string) {
			d.T.Helper()
			d.Binary, d.RouteSettings = binary, ""
			if from != "" {
				d.RouteSettings = ", continue: " + from
			}
			d.Enqueue(10, outbox.Message{}, "orders")
			d.Run(0, "relay --once "+d.Config(name+": orders"))
			d.Binary, sent = current, sent+10
			arrived := d.Arrived("a") + d.Arrived("b") + d.Arrived("c")
			if routes := column(d.T, d.SQL, "SELECT DISTINCT route FROM "+d.Tables+"cursor"); arrived != sent || len(routes) != 1 {
				d.T.Fatalf("after %s as %s, %d of %d messages have arrived, on %d routes", binary, name, arrived, sent, len(routes))
			}
		}
		deploy(previous, "a", "")
		deploy(previous, "b", "a")
		deploy(current, "b", "a")
		deploy(current, "a", "")

		deploy(current, "c", "b")
		deploy(previous, "b", "") // the application's previous version returns
		deploy(previous, "c", "b")
		deploy(current, "c", "b")
		deploy(current, "b", "a")
		d.Run(0, "route list", "c (was b, a)")
		d.Run(0, "route remove a --yes", "the name a is free")
	})
}

func TestRenamesWithReleasedGrants(t *testing.T) {
	only(t, latest, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as := releasedRoles(t, version, db)
		migrateAsOwner(t, version, db, as)
		names, err := routenames.Join(t.Context(), openStore(t, as("relay")).Coverage(), []routenames.Configured{{Name: "sales", Continue: "orders"}})
		if err != nil || names.Stored("sales") != "orders" {
			t.Fatal(names, err)
		}
		expectOutput(t, as("viewer"), "route list", "sales (was orders)")
		expectOutput(t, as("operator"), "route remove orders --force --yes", "the name orders is free")
	}, bothServers("postgres")...)
}

// Each name that a release has given a route still leads to its position and its failed messages, without continue. A
// name that was freed leads to its new route. testdata/make/fa944883.go describes the routes.
func TestReleasedAliases(t *testing.T) {
	sampleSince(t, eighth, func(t *testing.T, version, kind string) {
		db, as := migratedWithRoles(t, version, kind)
		expectOutput(t, as("viewer"), "route list", "post (was mails, letters)")
		handle, routesSQL := connect(t, db), "SELECT DISTINCT route FROM postrider_cursor"
		if kind == "postgres" {
			routesSQL = "SELECT DISTINCT route FROM postrider.cursor"
		}
		before := column(t, handle, routesSQL)
		expectSent := func(name, topic string, want ...string) {
			t.Helper()
			broker := membroker.New()
			route := relay.Route{Name: name, Topics: []string{topic}, Publisher: &membroker.Publisher{Broker: broker}}
			runOnce(t, as("relay"), relay.Config{Routes: []relay.Route{route}})
			var got []string
			for _, m := range broker.Messages(topic) {
				got = append(got, m.Key)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s has sent %q, want %q", name, got, want)
			}
		}
		expectSent("post", "letters", "letter-unread")
		expectOutput(t, as("operator"), "retry --route letters --state failed --yes", "changed 1 message")
		expectSent("mails", "letters", "as-mails")
		expectSent("letters", "letters")
		expectSent("dues", "fees", "fee-unread")
		expectSent("fees", "tolls", "toll-unread")
		expectColumn(t, handle, routesSQL, before...)
	}, allDialects...)
}
