// Package relay publishes committed messages from an outbox to brokers: at least once, and in the
// order of each key. It knows no database and no broker. It reads from a [Store], and each [Route]
// sends through an [outbox.Publisher].
//
// An application needs this package only to run a relay in its own process:
//
//	r, err := relay.New(relay.Config{
//		Store:  store,
//		Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: publisher}},
//	})
//	if err != nil {
//		return err
//	}
//	return r.Run(ctx) // until ctx ends
//
// Package pgrelay creates a Relay on PostgreSQL. mysqlstore.Open and sqlitestore.Open return a Store.
// Package program runs the relay of the command postrider, with health checks, metrics and the
// dashboard.
//
// Several relays may use one store. They divide its shards among them with leases, and take over from
// a relay that has crashed. A message that a broker refuses is retried with backoff, and then stays in
// the store as failed. While a destination is unavailable, its messages wait and use up no attempts.
package relay
