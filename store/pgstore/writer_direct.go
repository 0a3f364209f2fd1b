package pgstore

import (
	"context"
	"fmt"
	"strings"
	"unicode"

	"github.com/postrider/postrider/internal/db/shardkey"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/outbox"
)

// DirectSQL is like AnySQL, but sends a plain INSERT, which costs the server less than the SQL
// function enqueue. Unlike Pgx, it cannot look up the number of shards, because a database/sql
// transaction does not identify its database.
type DirectSQL struct {
	Schema Schema
	// Shards is the number of shards that the tables have. Required. A wrong number causes an
	// error, and never puts a message into the wrong shard.
	Shards int
}

var (
	_ outbox.Inserter[outbox.SQLTx]  = DirectSQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = DirectSQL{}
)

const shardsAdvice = "set Shards to the number that 'postrider migrate status' shows"

// Insert sends the messages one by one. The error wraps ErrNoSchema if the tables are missing.
func (s DirectSQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	if s.Shards <= 0 {
		return fmt.Errorf("the field Shards is %d: %s", s.Shards, shardsAdvice)
	}
	tx, err := sqltx.Plain(tx)
	for i := 0; err == nil && i < len(msgs); i++ {
		err = s.insert(ctx, tx, &msgs[i])
	}
	return err
}

func (s DirectSQL) insert(ctx context.Context, tx outbox.SQLTx, m *outbox.Message) error {
	args, err := messageArgs(m.ID.String(), m)
	if err != nil {
		return err
	}
	// The session's client_encoding is unknown. Only a key in ASCII is the same in all encodings.
	if strings.ContainsFunc(m.Key, func(r rune) bool { return r > unicode.MaxASCII }) {
		return AnySQL{s.Schema}.call(ctx, tx, s.Schema.sql(enqueueSQL), args...)
	}
	_, err = tx.ExecContext(ctx, s.Schema.insertStatement(shardkey.Shard(m.Key, s.Shards), s.Shards), args...)
	if code := sqlState(err); code == "42P01" || code == undefinedObject { // no such table, no such type
		return fmt.Errorf("%w (schema %s); if they exist, they do not have %d shards: %s: %w", ErrNoSchema, s.Schema.Name(), s.Shards, shardsAdvice, err)
	}
	return explainOtherDatabase(err)
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s DirectSQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	return AnySQL{s.Schema}.LockKeys(ctx, tx, keys)
}
