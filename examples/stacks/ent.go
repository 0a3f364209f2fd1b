package main

import (
	"context"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"

	"github.com/postrider/postrider/examples/stacks/ent"
)

// withEnt needs code that ent has generated with the feature sql/execquery.
func withEnt(ctx context.Context, s *shop, id string) error {
	name := dialect.Postgres
	switch s.kind {
	case onMySQL:
		name = dialect.MySQL
	case onSQLite:
		name = dialect.SQLite
	}
	tx, err := ent.NewClient(ent.Driver(entsql.OpenDB(name, s.db))).Tx(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback() // after the commit it does nothing
	if err := tx.Order.Create().SetID(id).Exec(ctx); err != nil {
		return err
	}
	if err := s.writer.Enqueue(ctx, tx, orderCreated(id)); err != nil {
		return err
	}
	return tx.Commit()
}
