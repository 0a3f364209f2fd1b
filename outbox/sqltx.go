package outbox

import (
	"context"
	"database/sql"
)

// SQLTx is a transaction of database/sql, or of a library that is built on it: sqlx, bun, GORM,
// ent, sqlc. Each store's AnySQL enqueues in it. docs/guide/enqueue.md shows each library.
//
// Postrider never calls Commit or Rollback. A connection pool does not have these methods, so
// code that passes a pool does not compile.
type SQLTx interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	Commit() error
	Rollback() error
}
