// Package mysqlstore stores the outbox and the inbox in MySQL 8.0.28, MariaDB 10.11 or a later
// version. It uses the driver github.com/go-sql-driver/mysql. Applications on these databases use
// it with the packages outbox, inbox and relay, because the root package supports only PostgreSQL.
//
//	tx, err := db.BeginTx(ctx, nil)
//	…
//	err = outbox.NewWriter(mysqlstore.SQL{}).Enqueue(ctx, tx, outbox.Message{Topic: "orders"})
//
// Start with these names:
//
//   - [Migrate] creates the tables, in the application's own database.
//   - An application enqueues with [SQL], or with [AnySQL] if it uses a library such as GORM.
//   - A consumer passes [Inbox] to inbox.New.
//   - To run a relay in the application, pass the result of [Open] to relay.New.
//
// The first three use the application's own *sql.DB or transaction. They need no option in its DSN.
// interpolateParams=true saves a round trip for each statement with arguments.
//
// # What the application must do
//
// Keep your own tables in InnoDB. Other engines do not roll back.
//
// Return the error of each statement. After a deadlock the server has rolled the transaction back,
// but a *sql.Tx does not know that. See [ErrTransactionEnded].
//
// On MySQL, use READ COMMITTED for a transaction that may undo an enqueue by rolling back to a
// savepoint. At REPEATABLE READ, all other producers would wait until that transaction ends.
//
// # How it works
//
// Applications insert into the table postrider_outbox. After the commit, a relay's sequencer gives
// each message a sequence number and moves it to its shard's message table, so an open transaction
// delays no other message. docs/design/mysql.md gives the reasons.
package mysqlstore
