// Package wrongtypes must not compile.
package wrongtypes

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
)

type Order struct{ ID string }

type Refund struct{ ID string }

var Orders = postrider.NewTopic[Order]("orders")

func handleOrder(context.Context, pgx.Tx, postrider.Received[Order]) error   { return nil }
func handleRefund(context.Context, pgx.Tx, postrider.Received[Refund]) error { return nil }
func callRefund(context.Context, postrider.Received[Refund]) error           { return nil }

func right(ctx context.Context, tx pgx.Tx, sqlTx *sql.Tx, order Order) {
	Orders.Enqueue(ctx, tx, "", order)
	Orders.EnqueueSQL(ctx, sqlTx, "", order)
	Orders.Handle("billing", handleOrder)
}

func wrong(ctx context.Context, tx pgx.Tx, pool *pgxpool.Pool, db *sql.DB, order Order, refund Refund) {
	Orders.Enqueue(ctx, tx, "", refund)
	Orders.Enqueue(ctx, pool, "", order)
	Orders.EnqueueSQL(ctx, db, "", order)
	Orders.Handle("billing", handleRefund)
	Orders.HandleWithoutTx("mail", callRefund)
	Orders.HandleBatch("stats", handleOrder)
}
