package contender

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Graphile enqueues for Graphile Worker, which bench/graphile/idle.js runs.
type Graphile struct{}

// Setup does nothing, because the worker creates its schema when it starts.
func (Graphile) Setup(context.Context, *pgxpool.Pool) error { return nil }

// Insert adds a job: https://worker.graphile.org/docs/sql-add-job
func (Graphile) Insert(context.Context, *pgxpool.Pool) (func(context.Context, pgx.Tx, Message) error, error) {
	return func(ctx context.Context, tx pgx.Tx, m Message) error {
		if m.N == 0 {
			return nil // the worker adds this one, once its schema exists
		}
		_, err := tx.Exec(ctx, `SELECT graphile_worker.add_job('orders', $1::json)`, m.Payload)
		return err
	}, nil
}
