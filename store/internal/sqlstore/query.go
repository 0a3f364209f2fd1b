package sqlstore

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/postrider/postrider/internal/db/sqltx"
)

// Querier is a *sql.DB or a *sql.Tx.
type Querier interface {
	sqltx.Querier
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// querier is a reader, a pool or a transaction. These translate their statements.
type querier interface {
	sqltx.Querier
	QueryRowContext(ctx context.Context, query string, args ...any) oneRow
}

type reader struct {
	*Dialect
	query func(ctx context.Context, text string, args ...any) (*sql.Rows, error)
}

func (r reader) QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	text, args = r.bind(text, args)
	return r.query(ctx, text, args...)
}

func (r reader) QueryRowContext(ctx context.Context, text string, args ...any) oneRow {
	rows, err := r.QueryContext(ctx, text, args...)
	return oneRow{rows, err}
}

// oneRow is like sql.Row.
type oneRow struct {
	rows *sql.Rows
	err  error
}

func (r oneRow) Scan(into ...any) error {
	if r.err != nil {
		return r.err
	}
	return cmp.Or(scanNext(r.rows, into...), r.rows.Close())
}

func scanNext(rows *sql.Rows, into ...any) error {
	if !rows.Next() {
		return cmp.Or(rows.Err(), sql.ErrNoRows)
	}
	return rows.Scan(into...)
}

type pool struct {
	reader
	db *sql.DB
}

func (d *Dialect) pool(db *sql.DB) pool { return pool{reader{d, db.QueryContext}, db} }

// inTx runs fn in a transaction.
func (p pool) inTx(ctx context.Context, fn func(*transaction) error) error {
	return sqltx.InTx(ctx, p.db, func(tx *sql.Tx) error { return fn(p.transaction(tx)) })
}

// exec runs one statement. On MySQL it begins a transaction, because that refuses a replica.
func (p pool) exec(ctx context.Context, text string, args ...any) (result sql.Result, err error) {
	text, args = p.bind(text, args)
	if !p.mysql {
		return p.db.ExecContext(ctx, text, args...)
	}
	err = sqltx.InTx(ctx, p.db, func(tx *sql.Tx) error {
		result, err = tx.ExecContext(ctx, text, args...)
		return err
	})
	return result, err
}

// transaction runs one statement at a time. MySQL cannot begin one while rows of another are open.
type transaction struct {
	reader
	tx *sql.Tx
}

func (d *Dialect) transaction(tx *sql.Tx) *transaction {
	return &transaction{reader{d, tx.QueryContext}, tx}
}

func (t *transaction) ExecContext(ctx context.Context, text string, args ...any) (sql.Result, error) {
	text, args = t.bind(text, args)
	return t.tx.ExecContext(ctx, text, args...)
}

// collect runs a query and returns one value for each row.
func collect[T any](ctx context.Context, q querier, read func(scan func(...any) error, into *T) error, query string, args ...any) ([]T, error) {
	all := []T{}
	err := sqltx.EachRow(ctx, q, query, args, func(scan func(...any) error) error {
		all = append(all, *new(T))
		return read(scan, &all[len(all)-1])
	})
	return all, err
}

// scanValue reads a row with one column.
func scanValue[T any](scan func(...any) error, into *T) error { return scan(into) }
