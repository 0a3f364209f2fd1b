// Package sqltx has what the stores share for transactions of database/sql.
package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// Plain returns the same transaction in a form that passes statements and their arguments to the
// driver unchanged. It returns an error if tx is nil.
//
// Only bun needs another form. Its ExecContext fills in each "?" itself, and drops the arguments
// for $1, $2. So Plain returns the *sql.Tx inside a bun.Tx.
func Plain(tx outbox.SQLTx) (outbox.SQLTx, error) { return unwrap(tx, bunPackage) }

// Unprepared is like Plain, but also returns the *sql.Tx inside a transaction of GORM with
// PrepareStmt. That one prepares and keeps each statement, and MySQL cannot prepare SAVEPOINT.
func Unprepared(tx outbox.SQLTx) (outbox.SQLTx, error) { return unwrap(tx, bunPackage, gormPackage) }

const bunPackage, gormPackage = "github.com/uptrace/bun", "gorm.io/gorm"

func unwrap(tx outbox.SQLTx, packages ...string) (outbox.SQLTx, error) {
	if inner, ok := inside(reflect.ValueOf(tx), packages, mostWrappers); ok {
		tx = inner
	}
	if v := reflect.ValueOf(tx); !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return nil, errors.New("the transaction is nil: begin one first (with GORM, enqueue inside DB.Transaction)")
	}
	return tx, nil
}

// mostWrappers limits the search in embedded fields, because they may form a cycle.
const mostWrappers = 4

// inside returns the *sql.Tx that a type of one of the packages embeds. v has or embeds that type.
// It uses reflection, so that applications do not depend on the packages.
func inside(v reflect.Value, packages []string, depth int) (*sql.Tx, bool) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct || depth < 0 || v.Type() == reflect.TypeFor[sql.Tx]() {
		return nil, false
	}
	for field, value := range v.Fields() {
		if !field.Anonymous {
			continue
		}
		if slices.Contains(packages, v.Type().PkgPath()) && value.CanInterface() {
			if tx, ok := reflect.TypeAssert[*sql.Tx](value); ok {
				return tx, true
			}
		}
		if tx, ok := inside(value, packages, depth-1); ok {
			return tx, true
		}
	}
	return nil, false
}

// Querier reads rows. It has no QueryRowContext, because ent's transactions lack that method.
type Querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// Value reads the columns of a query's first row. Without a row it returns sql.ErrNoRows.
func Value(ctx context.Context, q Querier, query string, into ...any) error {
	rows, err := q.QueryContext(ctx, query)
	if err != nil {
		return err
	}
	defer rows.Close()
	if rows.Next() {
		return rows.Scan(into...)
	}
	if err := rows.Err(); err != nil {
		return err
	}
	return sql.ErrNoRows
}

// EachRow runs a query and calls each with every row.
func EachRow(ctx context.Context, q Querier, query string, args []any, each func(scan func(...any) error) error) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := each(rows.Scan); err != nil {
			return err
		}
	}
	return rows.Err()
}

// Run is like InTx, but its own errors begin with who.
func Run(ctx context.Context, db *sql.DB, who string, fn func(*sql.Tx) error) error {
	if db == nil {
		return fmt.Errorf("%s: DB is nil", who)
	}
	return run(ctx, db, who+": ", fn)
}

// InTx runs fn in a transaction. It commits if fn returns nil, and otherwise rolls back. It
// returns the error of fn unchanged.
func InTx(ctx context.Context, db *sql.DB, fn func(*sql.Tx) error) error { return run(ctx, db, "", fn) }

func run(ctx context.Context, db *sql.DB, prefix string, fn func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("%sbegin: %w", prefix, err)
	}
	defer func() { _ = tx.Rollback() }() // after a commit it does nothing
	if err := fn(tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("%scommit: %w", prefix, err)
	}
	return nil
}

// Discard ends a session, so that its settings and locks do not return to the pool. After conn.Close it does nothing.
func Discard(conn *sql.Conn) {
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

// Affected turns the results of ExecContext into the number of changed rows.
func Affected(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
