package mysqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/sqltx"
	"github.com/postrider/postrider/outbox"
)

// SQL enqueues messages in the application's own *sql.Tx. The tables must be in the database of its
// connection. It is safe for concurrent use.
type SQL struct{}

// AnySQL is like SQL, but also takes the transactions of sqlx, bun, GORM and ent; see outbox.SQLTx.
type AnySQL struct{}

var (
	_ outbox.Inserter[*sql.Tx]       = SQL{}
	_ outbox.KeyLocker[*sql.Tx]      = SQL{}
	_ outbox.Inserter[outbox.SQLTx]  = AnySQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = AnySQL{}
)

// Insert writes the messages; see AnySQL.Insert.
func (SQL) Insert(ctx context.Context, tx *sql.Tx, msgs []outbox.Message) error {
	return AnySQL{}.Insert(ctx, tx, msgs)
}

// Insert writes the messages, in this order.
func (AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return fmt.Errorf("mysqlstore: %w", err)
	}
	for _, m := range msgs {
		headers := []byte("{}")
		if len(m.Headers) > 0 {
			headers, _ = json.Marshal(m.Headers) // strings cannot fail
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO postrider_outbox (id, topic, message_key, type, payload, content_type, headers, not_before, expires)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`, m.ID[:], m.Topic, m.Key, m.Type, append([]byte{}, m.Payload...), m.ContentType, headers, datetimeArg(m.NotBefore), datetimeArg(m.Expires))
		if err != nil {
			return fmt.Errorf("mysqlstore: %w", err)
		}
	}
	return nil
}

// datetimeArg returns a time as text, because the driver would convert a time.Time to the zone of
// the DSN. The zero time becomes NULL.
func datetimeArg(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format("2006-01-02 15:04:05.000000")
}

// keyBuckets is the number of rows in postrider_key_lock. Programs in all languages rely on it.
const keyBuckets = 16384

// LockKeys locks the keys until the transaction ends; see AnySQL.LockKeys.
func (SQL) LockKeys(ctx context.Context, tx *sql.Tx, keys []string) error {
	return AnySQL{}.LockKeys(ctx, tx, keys)
}

// LockKeys locks the keys until the transaction ends. There are 16,384 locks, so two keys
// sometimes share one. It waits at most for the session's innodb_lock_wait_timeout.
func (AnySQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	tx, err := sqltx.Plain(tx)
	if err == nil && len(keys) > 0 {
		buckets := make([]uint32, len(keys))
		for i, key := range keys {
			buckets[i] = crc32.ChecksumIEEE([]byte(key)) % keyBuckets
		}
		err = lockBuckets(ctx, tx, "postrider_key_lock", buckets...)
	}
	return err
}

// lockBuckets locks rows of a table in ascending order. Unlike SELECT FOR UPDATE, the INSERT
// depends on no query plan, and still locks if somebody has emptied the table.
func lockBuckets(ctx context.Context, tx outbox.SQLTx, table string, buckets ...uint32) error {
	slices.Sort(buckets)
	var rows []string
	for _, b := range slices.Compact(buckets) {
		rows = append(rows, fmt.Sprintf("(%d)", b))
	}
	_, err := tx.ExecContext(ctx, "INSERT INTO "+table+" (bucket) VALUES "+strings.Join(rows, ", ")+" ON DUPLICATE KEY UPDATE bucket = bucket")
	return err
}
