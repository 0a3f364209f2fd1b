package pgstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"github.com/postrider/postrider/internal/shardkey"
	"github.com/postrider/postrider/internal/sqltx"
	"github.com/postrider/postrider/outbox"
)

// SQL enqueues messages in a *sql.Tx. It works with every PostgreSQL driver whose placeholders are
// $1, $2 (pgx/stdlib, lib/pq). It implements outbox.Inserter and outbox.KeyLocker. The zero value
// uses DefaultSchema. It is safe for concurrent use.
type SQL struct {
	Schema Schema
	// Shards is optional. If it is the number of shards that the tables have, Insert sends a plain
	// INSERT, which costs the server less than the function enqueue. Another number leads to an error,
	// and never to a wrong shard. Insert cannot find the number out as Pgx does, because a transaction
	// of database/sql does not tell to which database it belongs.
	Shards int
}

// AnySQL is like SQL, but also takes the transactions of sqlx, bun, GORM and ent; see outbox.SQLTx.
type AnySQL struct {
	Schema Schema
	Shards int // optional; see SQL
}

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
	if s.Shards < 0 {
		return fmt.Errorf("the field Shards is %d: %s", s.Shards, shardsAdvice)
	}
	for i := range msgs {
		if err := s.insert(ctx, tx, &msgs[i]); err != nil {
			return err
		}
	}
	return nil
}

const shardsAdvice = "set Shards to the number that 'postrider migrate status' shows, or leave it out"

func (s AnySQL) insert(ctx context.Context, tx outbox.SQLTx, m *outbox.Message) error {
	args, err := messageArgs(m.ID.String(), m)
	if err != nil {
		return err
	}
	// The session's client_encoding is unknown. Only a key in ASCII is the same in all encodings.
	if s.Shards == 0 || strings.ContainsFunc(m.Key, func(r rune) bool { return r > unicode.MaxASCII }) {
		return s.call(ctx, tx, s.Schema.sql(enqueueSQL), args...)
	}
	_, err = tx.ExecContext(ctx, s.Schema.insertStatement(shardkey.Shard(m.Key, s.Shards), s.Shards), args...)
	if code := sqlState(err); code == "42P01" || code == undefinedObject { // no such table, no such type
		return fmt.Errorf("%w (schema %s); if they exist, they do not have %d shards: %s: %w", ErrNoSchema, s.Schema.Name(), s.Shards, shardsAdvice, err)
	}
	return err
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
	return err
}
