package pgstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/outbox"
)

// SQL enqueues messages in a *sql.Tx. It works with every PostgreSQL driver whose placeholders are
// $1, $2 (pgx/stdlib, lib/pq). It implements outbox.Inserter and outbox.KeyLocker. The zero value
// uses DefaultSchema. It is safe for concurrent use.
type SQL struct{ Schema Schema }

// AnySQL is like SQL, but also accepts the transactions of sqlx, bun, GORM and ent; see
// outbox.SQLTx.
type AnySQL struct{ Schema Schema }

var (
	_ outbox.Inserter[*sql.Tx]       = SQL{}
	_ outbox.KeyLocker[*sql.Tx]      = SQL{}
	_ outbox.Inserter[outbox.SQLTx]  = AnySQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = AnySQL{}
)

// Insert sends the messages one by one. The error wraps ErrNoSchema if the tables are missing.
func (s SQL) Insert(ctx context.Context, tx *sql.Tx, msgs []outbox.Message) error {
	return AnySQL(s).Insert(ctx, tx, msgs)
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s SQL) LockKeys(ctx context.Context, tx *sql.Tx, keys []string) error {
	return AnySQL(s).LockKeys(ctx, tx, keys)
}

// Insert sends the messages one by one. The error wraps ErrNoSchema if the tables are missing.
func (s AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	statement := s.Schema.sql(enqueueSQL)
	for i := range msgs {
		args, err := messageArgs(msgs[i].ID.String(), &msgs[i])
		if err != nil {
			return err
		}
		if err := s.call(ctx, tx, statement, args...); err != nil {
			return err
		}
	}
	return nil
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s AnySQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	list, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	return s.call(ctx, tx, s.Schema.sql(lockKeysSQL), string(list))
}

// call runs a statement that calls one of the schema's functions. tx comes from sqltx.Plain.
func (s AnySQL) call(ctx context.Context, tx outbox.SQLTx, statement string, args ...any) error {
	_, err := tx.ExecContext(ctx, statement, args...)
	if code := sqlState(err); code == "3F000" || code == "42883" { // no such schema, no such function
		return fmt.Errorf("%w (schema %s): %w", ErrNoSchema, s.Schema.Name(), err)
	}
	return explainOtherDatabase(err)
}

// explainOtherDatabase says what to use if the error comes from the driver of another database. It goes by the
// name of the error's package, so that no such driver is linked.
func explainOtherDatabase(err error) error {
	const advice = "this call is for PostgreSQL, but the transaction is on %s: use outbox.NewWriter(%s.AnySQL{}), " +
		"and Topic.Encode for a typed message: %w"
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		switch typeName := fmt.Sprintf("%T", cause); {
		case strings.Contains(typeName, "mysql."):
			return fmt.Errorf(advice, "MySQL or MariaDB", "mysqlstore", err)
		case strings.Contains(typeName, "sqlite.") || strings.Contains(typeName, "sqlite3."):
			return fmt.Errorf(advice, "SQLite", "sqlitestore", err)
		}
	}
	return err
}
