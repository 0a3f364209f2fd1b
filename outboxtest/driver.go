package outboxtest

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/sqltx"
)

// queryFunc runs a statement and calls each for every row. Statements have no arguments, because
// the libraries do not agree on placeholders.
type queryFunc func(ctx context.Context, statement string, each func(rows) error) error

// rows is what the rows of pgx and of database/sql have in common.
type rows interface {
	Next() bool
	Scan(into ...any) error
	Err() error
}

type pgxQuerier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// queryOf returns the queryFunc of a pool, a connection or a transaction.
func queryOf(db any) (queryFunc, error) {
	switch db := db.(type) {
	case pgxQuerier:
		return func(ctx context.Context, statement string, each func(rows) error) error {
			r, err := db.Query(ctx, statement)
			if err != nil {
				return err
			}
			defer r.Close()
			return forEach(r, each)
		}, nil
	case sqltx.Querier:
		return func(ctx context.Context, statement string, each func(rows) error) error {
			r, err := db.QueryContext(ctx, statement)
			if err != nil {
				return err
			}
			defer r.Close()
			return forEach(r, each)
		}, nil
	}
	return nil, fmt.Errorf("%T has no method QueryContext, and is not from pgx or memstore: with GORM or sqlitestore.Store, pass the result of DB()", db)
}

func forEach(r rows, each func(rows) error) error {
	for r.Next() {
		if err := each(r); err != nil {
			return err
		}
	}
	return r.Err()
}
