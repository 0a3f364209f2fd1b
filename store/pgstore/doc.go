// Package pgstore stores the outbox and the inbox in PostgreSQL 14 or later. Applications enqueue
// into append-only message tables, one per shard. The relays' cursors and parked messages, and the
// consumers' inbox, are in the same schema.
//
// Most applications do not import this package, because the root package
// [github.com/postrider/postrider] uses it for them. Import it for payloads other than JSON, for
// another schema or number of shards, or to use the packages outbox, inbox and relay directly:
//
//	_, err := pgstore.Migrate(ctx, pool, pgstore.Options{}) // or run `postrider migrate up`
//	…
//	writer := outbox.NewWriter(pgstore.Pgx{})
//	err = writer.Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: "4711", Payload: payload})
//
// # Where to start
//
//   - [Migrate] creates or upgrades the tables.
//   - [Pgx] enqueues in a pgx.Tx, [SQL] in a *sql.Tx, and [AnySQL] in a transaction of a library
//     such as sqlx or ent.
//   - [Inbox] (pgx) and [SQLInbox] (database/sql) deduplicate a consumer's messages. Pass one to
//     inbox.New.
//
// To run a relay inside your program, use [github.com/postrider/postrider/pgrelay.New], and
// configure its pool with [Watchful]. [NewAdmin] supplies the dashboard and the metrics.
// [Script] and [RolesScript] return SQL for your own migration tool.
package pgstore
