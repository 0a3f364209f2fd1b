// Package shop is compiled with the oldest language version that the client supports.
package shop

import (
	"context"
	"database/sql"

	postrider "github.com/postrider/postrider/clients/go"
)

// pgxTx has the shape of pgx.Tx, from which the compiler must infer the type argument.
type pgxTx interface {
	Exec(context.Context, string, ...any) (interface{ RowsAffected() int64 }, error)
	Commit(context.Context) error
	Rollback(context.Context) error
}

func wrap(a pgxTx, b *sql.Tx) []postrider.Tx {
	return []postrider.Tx{postrider.Pgx(a), postrider.SQL(b)}
}
