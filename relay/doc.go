// Package relay publishes committed messages from an outbox to brokers, at least once and in order per
// key. It is independent of any database or broker: it reads from a [Store], and each [Route] sends
// through an [outbox.Publisher].
//
// An application needs this package only to run a relay in its own process. On PostgreSQL,
// [github.com/postrider/postrider.Work] is the simpler way to do that. Otherwise start with [New],
// [Config], [Route] and [Relay.Run]:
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
// Package program runs the full relay of the postrider command, with health checks, metrics and the
// dashboard. [Relay.Stats] reports readiness and counters.
//
// Several relays may use one store. They divide its shards among them with leases, and take over from
// a relay that has crashed. A message that a broker rejects is retried with backoff, and finally stays
// in the store as failed. While a destination is unavailable, its messages wait and use no attempts.
//
// # Terms
//
// docs/guide/concepts.md has the glossary. This package also uses these terms:
//
//   - To settle a message is to record its outcome in the store.
//   - A message closes its key if later messages with that key must wait for it.
//   - The roster is the store's list of running relays.
//
// # For authors of stores
//
// The following names, and the types and constants that they use, are the contract between the relay
// and a store. Applications do not need them.
//
//   - Required: the methods of [Store], [Lease] and [Source], with [Claim], [Delivery] and [Outcome].
//   - Optional for a Store: [Sharer], [Cleaner], [Continuer], [Reporter] and [ReceiptKeeper].
//   - Optional for a Lease: [Recaller], [DeathCounter] and [PassedCounter].
package relay
