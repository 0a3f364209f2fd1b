package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/outbox"
)

// keyBuckets is the number of rows in postrider_key_lock. Programs in all languages rely on it.
const keyBuckets = 16384

// LockKeys locks the keys until the transaction ends; see AnySQL.LockKeys.
func (SQL) LockKeys(ctx context.Context, tx *sql.Tx, keys []string) error {
	return AnySQL{}.LockKeys(ctx, tx, keys)
}

// LockKeys locks the keys until the transaction ends. There are 16,384 locks, so two keys
// sometimes share one. It waits at most for the session's innodb_lock_wait_timeout.
func (AnySQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	tx, err := sqltx.Unprepared(tx)
	if err == nil && len(keys) > 0 {
		buckets := make([]uint32, len(keys))
		for i, key := range keys {
			buckets[i] = crc32.ChecksumIEEE([]byte(key)) % keyBuckets
		}
		err = lockBuckets(ctx, tx, "postrider_key_lock", buckets...)
	}
	return explainWrite(err)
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
