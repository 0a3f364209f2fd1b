// Package outbox writes messages in the application's own transaction. A message exists if and
// only if that transaction commits. A relay then sends it to a broker.
//
// Use it to enqueue on MySQL or SQLite, payloads other than JSON, or many messages at once. For
// typed JSON messages on PostgreSQL, [github.com/postrider/postrider] is simpler. Start with
// [NewWriter], [Writer.Enqueue] and [Message]:
//
//	writer := outbox.NewWriter(pgstore.Pgx{})
//
//	// In each transaction, alongside your own statements:
//	err := writer.Enqueue(ctx, tx, outbox.Message{
//		Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"total":1990}`),
//	})
//
// Handlers classify their errors with [Permanent], [Unavailable] and [Snooze]. This package needs
// no database driver. The other packages build on its types.
//
// # Packages for applications
//
// To enqueue, you need two packages: this one, and store/pgstore, store/mysqlstore or
// store/sqlitestore. The postrider command runs the relay. Add more packages only for these
// tasks:
//
//	consume each message once    inbox, your store, and your broker's package under broker/
//	run a relay in your program  relay and your broker's package; on PostgreSQL also pgrelay
//	embed or extend postrider    program
//	test what you enqueue        outboxtest
//	show it to operators         dashboard, telemetry
//
// # For authors of brokers
//
// A broker implements [Publisher] and inbox.Consumer. Only [Publisher.Publish] is required. The optional
// interfaces of a Publisher are [Resolver], [CallLimiter], [Fencer], [Pipeliner], [Reopener], [Checker] and
// [Endpointer]. Those of an Inserter are [KeyLocker] and [Scheduler].
package outbox
