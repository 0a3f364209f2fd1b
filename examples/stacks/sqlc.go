package main

import (
	"context"
	"database/sql"
	"errors"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/examples/stacks/sqlc"
)

func withSQLC(ctx context.Context, s *shop, id string) error {
	if s.kind == onMySQL {
		return errors.New("sqlc has generated this example's queries for PostgreSQL: on MySQL run the example sql, which enqueues in the same way")
	}
	queries := sqlc.New(s.db)
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // after the commit it does nothing
	if err := queries.WithTx(tx).CreateOrder(ctx, id); err != nil {
		return err
	}
	if err := s.writer.Enqueue(ctx, tx, orderCreated(id)); err != nil {
		return err
	}
	return tx.Commit()
}

// sqlcHandler stores the orders of a batch in one transaction.
func sqlcHandler() postrider.Handler {
	return placedOrders.HandleBatchSQL("sqlc", func(ctx context.Context, tx *sql.Tx, ms []postrider.Received[OrderPlaced]) error {
		queries := sqlc.New(tx)
		for _, m := range ms {
			if err := queries.CreateOrder(ctx, m.Data.OrderID); err != nil {
				return err
			}
		}
		return nil
	})
}
