// Package postrider enqueues messages, sets timers, locks keys and records handled messages in the caller's
// PostgreSQL transaction, with pgx or database/sql:
//
//	err := postrider.Pgx(tx).Enqueue(ctx, postrider.Message{Topic: "orders", Key: id, Payload: event})
//
// It is the thin client, for services that leave publishing to a separate relay. Wrap your transaction
// with [Pgx] or [SQL], and call [Tx.Enqueue]. Consumers skip duplicates with [Tx.Record]. Create the
// tables first, with `postrider migrate up`.
//
// Its module requires no other module, so adding it changes none of a service's dependencies. Typed
// topics, handlers, broker consumers, embedded relays, MySQL and SQLite need
// [github.com/postrider/postrider].
package postrider

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// SQLTx is a transaction of database/sql, or of a library that wraps it, such as sqlx.
// Commit and Rollback are never called. A pool lacks them, so passing one does not compile.
type SQLTx interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	Commit() error
	Rollback() error
}

// PgxTx is like SQLTx, for pgx. Tag is pgconn.CommandTag, which the compiler infers.
type PgxTx[Tag any] interface {
	Exec(ctx context.Context, query string, args ...any) (Tag, error)
	Commit(ctx context.Context) error
	Rollback(ctx context.Context) error
}

// Tx calls Postrider's SQL functions in a transaction that the caller commits or rolls back. Create it
// with Pgx or SQL.
type Tx struct {
	exec   func(ctx context.Context, query string, args ...any) (rows int64, err error)
	schema string
}

// Pgx wraps a pgx.Tx.
func Pgx[Tag interface{ RowsAffected() int64 }](tx PgxTx[Tag]) Tx {
	return Tx{exec: func(ctx context.Context, query string, args ...any) (int64, error) {
		tag, err := tx.Exec(ctx, query, args...)
		if err != nil {
			return 0, err
		}
		return tag.RowsAffected(), nil
	}}
}

// SQL wraps a *sql.Tx.
func SQL(tx SQLTx) Tx {
	return Tx{exec: func(ctx context.Context, query string, args ...any) (int64, error) {
		result, err := tx.ExecContext(ctx, query, args...)
		if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}}
}

// WithSchema returns a Tx that uses the tables in another schema. The default is postrider.
func (t Tx) WithSchema(name string) Tx {
	t.schema = name
	return t
}

// maxIdentifier is the length in bytes at which PostgreSQL truncates a name.
const maxIdentifier = 63

// PostgreSQL's error codes.
const (
	invalidSchemaName = "3F000"
	undefinedFunction = "42883"
)

// run executes a statement in which %s stands for the schema, and returns its number of rows.
func (t Tx) run(ctx context.Context, statement string, args ...any) (int64, error) {
	if t.exec == nil {
		return 0, errors.New("no transaction: create the Tx with postrider.Pgx or postrider.SQL")
	}
	if t.schema == "" {
		t.schema = "postrider"
	}
	if err := checkText("schema", t.schema, maxIdentifier); err != nil {
		return 0, err
	}
	quoted := `"` + strings.ReplaceAll(t.schema, `"`, `""`) + `"`
	rows, err := t.exec(ctx, fmt.Sprintf(statement, quoted), args...)
	var server interface{ SQLState() string }
	if errors.As(err, &server) && (server.SQLState() == invalidSchemaName || server.SQLState() == undefinedFunction) {
		return 0, fmt.Errorf("schema %s is missing or outdated, run `postrider migrate up`: %w", quoted, err)
	}
	return rows, err
}
