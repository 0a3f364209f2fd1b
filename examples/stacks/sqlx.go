package main

import (
	"context"

	"github.com/jmoiron/sqlx"
)

func withSQLX(ctx context.Context, s *shop, id string) error {
	driver := "pgx"
	switch s.kind {
	case onMySQL:
		driver = "mysql"
	case onSQLite:
		driver = "sqlite"
	}
	tx, err := sqlx.NewDb(s.db, driver).BeginTxx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // after the commit it does nothing
	if _, err := tx.NamedExecContext(ctx, `INSERT INTO orders (id) VALUES (:id)`, Order{ID: id}); err != nil {
		return err
	}
	if err := s.writer.Enqueue(ctx, tx, orderCreated(id)); err != nil {
		return err
	}
	return tx.Commit()
}
