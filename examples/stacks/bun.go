package main

import (
	"context"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"github.com/uptrace/bun/schema"
)

func withBun(ctx context.Context, s *shop, id string) error {
	var dialect schema.Dialect = pgdialect.New()
	switch s.kind {
	case onMySQL:
		dialect = mysqldialect.New()
	case onSQLite:
		dialect = sqlitedialect.New()
	}
	return bun.NewDB(s.db, dialect).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
		if _, err := tx.NewInsert().Model(&Order{ID: id}).Exec(ctx); err != nil {
			return err
		}
		return s.writer.Enqueue(ctx, tx, orderCreated(id))
	})
}
