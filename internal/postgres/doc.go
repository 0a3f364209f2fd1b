// Package postgres is the store for PostgreSQL: its tables and migrations, and the statements of relays and operators.
// What applications call, such as enqueueing and the inbox, is in package pgstore.
//
// The names of the files begin with their subject:
//
//   - migrate, script, roles and version create, upgrade and check the tables.
//   - acquire, lease, settle, parked, handback and calls are the [Cursor], a relay's hold on one shard.
//   - evidence, inspect and repair notice message tables that were changed by hand or restored.
//   - admin, operate, erase and findings are the [Admin], which serves operators. doctor serves `postrider doctor`.
//   - reshard splits the shards.
//
// Package poll builds the relay's storage.Store on the Cursor, and package wal feeds it from the write-ahead log.
// docs/design/storage.md explains the terms, such as cursor, tail, gap and settle.
package postgres
