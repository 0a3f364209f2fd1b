// Package postrider enqueues typed messages in your PostgreSQL transactions, and runs their handlers.
// It is the entry point for Go applications on PostgreSQL.
//
//	var Orders = postrider.NewTopic[Order]("orders")
//
//	err := Orders.Enqueue(ctx, tx, order.ID, order) // sent if and only if tx commits
//
//	err := postrider.Work(ctx, pool, postrider.Options{},
//		Orders.Handle("billing", bill),         // in a transaction, exactly once
//		Orders.HandleWithoutTx("mail", mail),   // without one, at least once
//		Orders.HandleBatch("stats", count),     // many messages in one transaction
//		Orders.Publish("analytics", publisher), // to a broker
//	)
//
// Create the tables with [Migrate], declare a topic with [NewTopic], write messages with
// [Topic.Enqueue], and run handlers with [Work]. docs/guide/go.md has a complete program, and
// docs/reference/glossary.md is the glossary.
//
// # Other packages
//
//   - For MySQL, SQLite or payloads other than JSON, use [outbox], [inbox] and [relay], on which this
//     package is built.
//   - [github.com/postrider/postrider/outboxtest] runs handlers in tests.
//   - [github.com/postrider/postrider/telemetry] exports Prometheus metrics.
//   - [github.com/postrider/postrider/clients/go] is a module without dependencies, for a service that
//     only enqueues.
package postrider
