package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/outdated"
	"github.com/postrider/postrider/internal/db/pgtx"
)

// Admin lets operators inspect and change messages and routes. It implements admin.Store: pass it
// to admin.New, which calls its methods. It is safe for concurrent use.
type Admin struct {
	db     DB
	schema Schema
}

var _ admin.Store = (*Admin)(nil)

// NewAdmin returns an Admin for the tables of a schema. db is usually a pool. Reading requires the
// privilege to read the tables. Actions require the privileges that docs/operate/postgresql.md
// grants to an operator.
func NewAdmin(db DB, schema Schema) *Admin { return &Admin{db: db, schema: schema} }

// statementTimeout is how long one statement may run before the server ends it. Our statements
// take far less.
const statementTimeout = 30 * time.Second

// boundedReadSQL prepares a transaction for statements that read a bounded number of rows. The
// planner does not know that bound. It would compile such a statement, which costs more than
// it saves (jit). It would also read a table from its beginning, where the first matching row
// may come late (enable_seqscan).
const boundedReadSQL = `SELECT set_config('statement_timeout', $1, true), set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true)`

// read runs fn in a read-only transaction. All its statements see the same state of the
// database.
func (a *Admin) read(ctx context.Context, fn func(tx pgx.Tx) error) error {
	return pgtx.Run(ctx, a.db, pgtx.Snapshot, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, boundedReadSQL, fmt.Sprint(statementTimeout.Milliseconds())); err != nil {
			return err
		}
		return fn(tx)
	})
}

const (
	// routesSQL names every route that has a cursor, a row in route, or a relay at work.
	routesSQL = `SELECT route FROM {s}.cursor UNION SELECT name FROM {s}.route
		UNION SELECT unnest(routes) FROM {s}.member WHERE expires > clock_timestamp()`

	inboxRetentionSQL = `SELECT route, min(inbox_retention) FROM {s}.cursor WHERE inbox_retention > 0 GROUP BY route`

	nowSQL = `SELECT clock_timestamp()`
)

// Layout returns the number of shards, the names of the routes, their consumers' inbox retention,
// and the database's time. It implements admin.Reader. The error wraps ErrNoSchema if the tables
// are missing.
func (a *Admin) Layout(ctx context.Context) (admin.Layout, error) {
	status, err := CheckSchema(ctx, a.db, a.schema)
	if outdated.Tolerate(err) != nil {
		return admin.Layout{}, err
	}
	layout := admin.Layout{Shards: status.Shards, InboxRetention: map[string]time.Duration{}}
	rows, err := a.db.Query(ctx, `SELECT route FROM (`+a.schema.sql(routesSQL)+`) AS r ORDER BY route COLLATE "C"`)
	if err == nil {
		layout.Routes, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err == nil {
		rows, err = a.db.Query(ctx, a.schema.sql(inboxRetentionSQL))
	}
	if err == nil {
		var route string
		var d time.Duration
		_, err = pgx.ForEachRow(rows, []any{&route, (*int64)(&d)}, func() error { layout.InboxRetention[route] = d; return nil })
	}
	if err == nil {
		err = a.db.QueryRow(ctx, nowSQL).Scan(&layout.Now)
	}
	if err != nil {
		return admin.Layout{}, fmt.Errorf("read the routes' names: %w", err)
	}
	return layout, nil
}

// Tails returns the highest sequence number in use on each shard. It implements admin.TailReader.
func (a *Admin) Tails(ctx context.Context, shards int) (map[int]int64, error) {
	return Tails(ctx, a.db, a.schema, shardsUpTo(shards))
}

// valueOrZero returns the value of a column, or the zero value where the column is null.
func valueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
