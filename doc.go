// Package postrider enqueues typed messages in your PostgreSQL transactions, and runs their handlers.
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
// [Migrate] creates the tables. docs/guide/go.md has a complete program. Package telemetry exports
// metrics, and package outboxtest runs handlers in tests.
//
// For MySQL, SQLite or payloads other than JSON, use the packages outbox, inbox and relay, on which this
// one is built.
package postrider
