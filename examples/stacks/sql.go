package main

import (
	"context"
)

func withSQL(ctx context.Context, s *shop, id string) error {
	insert := `INSERT INTO orders (id) VALUES ($1)`
	if s.kind == onMySQL {
		insert = `INSERT INTO orders (id) VALUES (?)`
	}
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // after the commit it does nothing
	if _, err := tx.ExecContext(ctx, insert, id); err != nil {
		return err
	}
	if err := s.writer.Enqueue(ctx, tx, orderCreated(id)); err != nil {
		return err
	}
	return tx.Commit()
}
