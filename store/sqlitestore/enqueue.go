package sqlitestore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// SQL enqueues messages in the application's own *sql.Tx, on a migrated database. The package
// comment says what the transaction's connection needs. Insert returns an error if the connection
// uses another SQLite library while this package has the same file open in this process.
type SQL struct{}

// AnySQL is like SQL, but also accepts the transactions of sqlx, bun, GORM and ent; see
// outbox.SQLTx. Insert also needs the method QueryContext of *sql.Tx, which all of them have.
type AnySQL struct{}

var (
	_ outbox.Inserter[*sql.Tx]       = SQL{}
	_ outbox.KeyLocker[*sql.Tx]      = SQL{}
	_ outbox.Inserter[outbox.SQLTx]  = AnySQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = AnySQL{}
)

const (
	shardsSQL = `SELECT value FROM postrider_meta WHERE name = 'shards'`
	// insertSQL still lacks the shard's number.
	insertSQL = `INSERT INTO postrider_log_%d
	(id, topic, key, type, payload, content_type, headers, not_before, expires)
	VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`
	// becomeWriterSQL changes no row. But it makes the transaction the writer, and SQLite has only
	// one writer at a time.
	becomeWriterSQL = `DELETE FROM postrider_meta WHERE name = ''`
)

// Insert writes all messages in this order, or none.
func (SQL) Insert(ctx context.Context, tx *sql.Tx, msgs []outbox.Message) error {
	return AnySQL{}.Insert(ctx, tx, msgs)
}

// Insert writes all messages in this order, or none.
func (AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return fmt.Errorf("sqlitestore: %w", err)
	}
	reader, ok := tx.(sqltx.Querier)
	if !ok {
		return fmt.Errorf("sqlitestore: cannot read the number of shards: add the method QueryContext of *sql.Tx to %T", tx)
	}
	if err := checkLibrary(ctx, reader); err != nil {
		return fmt.Errorf("sqlitestore: %w", err)
	}
	var shards int
	if err := sqltx.Value(ctx, reader, shardsSQL, &shards); err != nil {
		if errors.Is(err, sql.ErrNoRows) {
			return errors.New("sqlitestore: the outbox has no shards: run 'postrider migrate up'")
		}
		return fmt.Errorf("sqlitestore: read the number of shards (if the tables are missing, run 'postrider migrate up'): %w", err)
	}
	var prepared map[int]*sql.Stmt
	if len(msgs) > 2*shards {
		prepared = make(map[int]*sql.Stmt, shards)
		defer func() {
			for _, s := range prepared {
				_ = s.Close()
			}
		}()
	}
	return sqltx.AllOrNone(ctx, tx, len(msgs), func() error {
		for i := range msgs {
			if err := insert(ctx, tx, prepared, stored.Shard(msgs[i].Key, shards), &msgs[i]); err != nil {
				return fmt.Errorf("sqlitestore: insert message %d: %w", i, err)
			}
		}
		return nil
	})
}

func insert(ctx context.Context, tx outbox.SQLTx, prepared map[int]*sql.Stmt, shard int, m *outbox.Message) error {
	headers, err := encodeHeaders(m.Headers)
	if err != nil {
		return err
	}
	payload := m.Payload
	if payload == nil {
		payload = []byte{}
	}
	query := fmt.Sprintf(insertSQL, shard)
	args := []any{m.ID[:], m.Topic, m.Key, m.Type, payload, m.ContentType, headers, micros(m.NotBefore), micros(m.Expires)}
	preparer, ok := tx.(*sql.Tx)
	if prepared == nil || !ok {
		_, err = tx.ExecContext(ctx, query, args...)
		return err
	}
	stmt := prepared[shard]
	if stmt == nil {
		if stmt, err = preparer.PrepareContext(ctx, query); err != nil {
			return err
		}
		prepared[shard] = stmt
	}
	_, err = stmt.ExecContext(ctx, args...)
	return err
}

// LockKeys makes the transaction the only writer. All others have to wait for it, whatever their
// keys are. A transaction that began with IMMEDIATE, as with DSN, is the only writer already.
func (SQL) LockKeys(ctx context.Context, tx *sql.Tx, keys []string) error {
	return AnySQL{}.LockKeys(ctx, tx, keys)
}

// LockKeys makes the transaction the only writer; see SQL.LockKeys.
func (AnySQL) LockKeys(ctx context.Context, tx outbox.SQLTx, _ []string) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return fmt.Errorf("sqlitestore: %w", err)
	}
	if _, err := tx.ExecContext(ctx, becomeWriterSQL); err != nil {
		return fmt.Errorf("sqlitestore: wait to write: %w", err)
	}
	return nil
}

// encodeHeaders returns the headers as a JSON object. JSON has an escape for every character that a
// text in a database cannot hold.
func encodeHeaders(h map[string]string) (string, error) {
	if len(h) == 0 {
		return "{}", nil
	}
	b, err := json.Marshal(h)
	if err != nil {
		return "", fmt.Errorf("encode headers: %w", err)
	}
	return string(b), nil
}

// micros returns a time as it is stored, in microseconds since 1970. The zero time becomes NULL.
func micros(t time.Time) sql.NullInt64 {
	return sql.NullInt64{Int64: t.UnixMicro(), Valid: !t.IsZero()}
}
