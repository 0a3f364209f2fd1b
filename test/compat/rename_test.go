package compat

import (
	"testing"

	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

// This version gives a route another name, whereas the latest release moves it there.
func TestRenamesInAnUpgradeAndARollback(t *testing.T) {
	withPrevious(t, "postgres", func(d *deployment.Deployment, previous string) {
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
			if routes := d.Status().Routes; arrived != sent || len(routes) != 1 {
				d.T.Fatalf("after %s as %s, %d of %d messages have arrived, on %d routes", binary, name, arrived, sent, len(routes))
			}
		}
		deploy(previous, "a", "")
		deploy(previous, "b", "a") // it moves the route
		deploy(current, "b", "a")
		deploy(current, "a", "")

		deploy(current, "c", "b")
		deploy(previous, "b", "")  // the application's previous version returns
		deploy(previous, "c", "b") // it moves the route again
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
	}, "postgres", "mysql")
}
