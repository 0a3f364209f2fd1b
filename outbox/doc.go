// Package outbox writes messages into the application's own transaction. A message exists if and
// only if that transaction commits. A relay then sends it to a broker.
//
//	writer := outbox.NewWriter(pgstore.Pgx{})
//
//	// In each transaction, beside your own statements:
//	err := writer.Enqueue(ctx, tx, outbox.Message{
//		Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"total":1990}`),
//	})
//
// This package needs no database driver. The other packages build on its types.
//
// # Packages for applications
//
// To enqueue, you need two packages: this one, and store/pgstore, store/mysqlstore or
// store/sqlitestore. The program postrider is the relay. Add more packages only for these tasks:
//
//	consume each message once    inbox, your store, and your broker's package below broker/
//	run a relay in your program  relay and your broker's package; on PostgreSQL also pgrelay
//	embed or extend postrider    program
//	test what you enqueue        outboxtest
//	write tools for operators    admin
//
// # Packages for authors of stores and brokers
//
// A broker implements [Publisher] and inbox.Consumer. A store implements [Inserter], relay.Store,
// inbox.Store and admin.Store. Package conformance tests both. The smallest ones to read are
// broker/membroker and store/memstore. The packages below source/ are the relay's readers for
// PostgreSQL.
package outbox
