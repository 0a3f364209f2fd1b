package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"strings"

	"github.com/postrider/postrider/internal/storage/sqltx"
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

// batch runs statements for many messages or keys, in order. SQLite prepares each text only once.
// MySQL gets many statements in one round trip. After an error the batch runs nothing more.
type batch struct {
	*transaction
	err error

	prepared map[string]*sql.Stmt // the end of the transaction closes them

	// What waits for the next round trip.
	texts      []string
	args, into []any
}

// batchSize keeps a request far below max_allowed_packet. No statement has a payload as an argument.
const batchSize = 200

func (t *transaction) batch() *batch { return &batch{transaction: t, prepared: map[string]*sql.Stmt{}} }

// exec adds a statement without a result.
func (b *batch) exec(ctx context.Context, text string, args ...any) { b.scan(ctx, nil, text, args...) }

// scan adds a query that always returns one value. into has it after flush.
func (b *batch) scan(ctx context.Context, into any, text string, args ...any) {
	if b.err != nil {
		return
	}
	text, args = b.bind(text, args)
	if !b.mysql {
		b.err = b.runPrepared(ctx, into, text, args)
		return
	}
	b.texts, b.args = append(b.texts, text), append(b.args, args...)
	if into != nil {
		b.into = append(b.into, into)
	}
	if len(b.texts) == batchSize {
		b.err = b.send(ctx)
	}
}

// flush runs what waits, and returns the batch's first error.
func (b *batch) flush(ctx context.Context) error {
	if b.err == nil && len(b.texts) > 0 {
		b.err = b.send(ctx)
	}
	return b.err
}

func (b *batch) runPrepared(ctx context.Context, into any, text string, args []any) (err error) {
	if b.prepared[text] == nil {
		if b.prepared[text], err = b.tx.PrepareContext(ctx, text); err != nil {
			return err
		}
	}
	if into != nil {
		return b.prepared[text].QueryRowContext(ctx, args...).Scan(into)
	}
	_, err = b.prepared[text].ExecContext(ctx, args...)
	return err
}

// send ends its request with a query. The server answers that only if all statements have worked.
func (b *batch) send(ctx context.Context) error {
	text, args, into := strings.Join(append(b.texts, "SELECT 1"), ";"), b.args, append(b.into, new(int))
	b.texts, b.args, b.into = nil, nil, nil
	rows, err := b.tx.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for _, value := range into {
		if err := scanNext(rows, value); err != nil {
			return err
		}
		rows.NextResultSet() // it skips statements without a result
	}
	return rows.Err()
}
