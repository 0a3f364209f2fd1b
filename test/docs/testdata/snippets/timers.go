package snippets

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
)

var Overdue = postrider.NewEvent[Order](Orders, "payment.overdue")

func awaitPayment(ctx context.Context, tx pgx.Tx, order Order) error {
	return Overdue.Schedule(ctx, tx, order.ID, order, time.Now().Add(30*time.Minute))
}

func pay(ctx context.Context, tx pgx.Tx, order Order) error {
	var paid bool
	err := tx.QueryRow(ctx, `SELECT paid FROM orders WHERE id = $1 FOR UPDATE`, order.ID).Scan(&paid)
	if err != nil {
		return err
	}
	if paid {
		return errors.New("the order is paid already")
	}
	waiting, err := Overdue.Cancel(ctx, tx, order.ID)
	if err != nil {
		return err
	}
	if !waiting {
		return errors.New("the order has timed out")
	}
	_, err = tx.Exec(ctx, `UPDATE orders SET paid = true WHERE id = $1`, order.ID)
	return err
}
