package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// DB is a pgx connection or pool, such as *pgx.Conn or *pgxpool.Pool.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
	BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error)
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Querier runs queries. It is a pool, a connection or a transaction.
type Querier interface {
	rowQuerier
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

type rowQuerier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// write runs work in a transaction, for a caller that does not know how long the relays' leases
// last. If the caller freezes, the server ends the transaction within a lease.
func (s Schema) write(ctx context.Context, db DB, mode pgtx.Mode, work func(pgx.Tx) error) error {
	return pgtx.Run(ctx, db, mode, pgtx.Patience, func(tx pgx.Tx) error {
		if err := pgtx.FitLeases(ctx, tx, s.Table("cursor")); err != nil {
			return err
		}
		return work(tx)
	})
}

// SQLState returns PostgreSQL's code for an error, or "" if it has none.
func SQLState(err error) string {
	type stated interface { // pgx and lib/pq
		error
		SQLState() string
	}
	type fielded interface { // bun's pgdriver
		error
		Field(byte) string
	}
	if e, ok := errors.AsType[stated](err); ok {
		return e.SQLState()
	}
	if e, ok := errors.AsType[fielded](err); ok {
		return e.Field('C')
	}
	return ""
}
