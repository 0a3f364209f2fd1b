// Package mysqlstore is an outbox and an inbox in MySQL 8.0.28, MariaDB 10.11 or a later version. It
// uses the driver github.com/go-sql-driver/mysql.
//
//	tx, err := db.BeginTx(ctx, nil)
//	…
//	err = outbox.NewWriter(mysqlstore.SQL{}).Enqueue(ctx, tx, outbox.Message{Topic: "orders"})
//
// The package has four parts:
//
//   - [Migrate] creates the tables, in the application's own database.
//   - An application enqueues with [SQL], or with [AnySQL] if it uses a library such as GORM.
//   - A consumer gives [Inbox] to package inbox.
//   - To run a relay in the application, give the result of [Open] to relay.New.
//
// The first three take the application's own *sql.DB or transaction. They need no option in its
// DSN. interpolateParams=true saves a round trip for each statement with arguments.
//
// # What the application must do
//
// Keep your own tables in InnoDB. Other engines do not roll back.
//
// Return the error of each statement. After a deadlock the server has rolled the transaction back,
// but a *sql.Tx does not know that. See [ErrTransactionEnded].
//
// On MySQL, use READ COMMITTED for a transaction that may roll a message back to a savepoint. At
// REPEATABLE READ, all other producers would wait until that transaction ends.
//
// # How it works
//
// Applications insert into the table postrider_outbox. After the commit, a relay gives each message
// a number and moves it to its shard's table. So an open transaction delays no other message.
// docs/design/mysql.md gives the reasons.
package mysqlstore
