package mysqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/mysqllock"
	"github.com/postrider/postrider/internal/storage/places"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// Inbox records which messages consumers have handled, in the same transaction as the handler's own
// writes. Pass it to inbox.New. Migrate or MigrateInbox creates its tables. Inbox is safe for
// concurrent use.
type Inbox struct {
	// DB is the database that the consumer's handler writes to. It is required.
	DB *sql.DB
}

var (
	_ inbox.Store[*sql.Tx] = Inbox{}
	_ inbox.Forgetter      = Inbox{}
	_ inbox.Reserver       = Inbox{}
)

// inboxBuckets is the number of rows in postrider_inbox_lock. Programs in all languages rely on it.
const inboxBuckets = 4096

// Reserve implements inbox.Reserver. If DB.SetMaxOpenConns limits the pool, the handlers together
// leave a quarter of its connections free, and at least one unless the pool has only one.
func (i Inbox) Reserve(ctx context.Context) (release func(), err error) {
	return places.Take(ctx, i)
}

// PoolLimit tells a relay which pool Reserve limits, and how. Applications do not need it.
func (i Inbox) PoolLimit() (pool any, connections, handlers int) {
	return places.SQLLimit(i.DB)
}

// Record records in tx that the consumer has handled the message. It must be the transaction's
// first write. first is false if the message was already recorded. If another transaction is
// recording the same message, Record waits for it to end, except when it is called for a route's
// handler. The error wraps ErrNoTables if the tables are missing.
func (Inbox) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	if contract.IsNoWait(ctx) {
		first, err = tryRecord(ctx, tx, consumer, id)
		return first, explainWrite(err)
	}
	// Two transactions that wait for the record itself deadlock if its owner rolls back.
	bucket := crc32.ChecksumIEEE(append([]byte(consumer), id[:]...)) % inboxBuckets
	if err = lockBuckets(ctx, tx, "postrider_inbox_lock", bucket); err == nil {
		first, err = insertRecord(ctx, tx, consumer, id)
	}
	return first, explainWrite(err)
}

// insertRecord does not rely on the number of changed rows, because clientFoundRows changes it.
func insertRecord(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	_, err = tx.ExecContext(ctx, `INSERT INTO postrider_inbox (consumer, id) VALUES (?, ?)`, []byte(consumer), id[:])
	if hasCode(err, codeDuplicate) {
		return false, nil
	}
	return err == nil, err
}

// tryRecord is Record for contract.WithNoWait. It locks no bucket, so a frozen handler
// delays only its own message.
func tryRecord(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	if _, err := tx.ExecContext(ctx, `SET @postrider_wait = @@innodb_lock_wait_timeout, innodb_lock_wait_timeout = `+mysqllock.ShortestWaitSQL); err != nil {
		return false, err
	}
	first, err = insertRecord(ctx, tx, consumer, id)
	_, restoreErr := tx.ExecContext(ctx, `SET innodb_lock_wait_timeout = @postrider_wait`)
	if hasCode(err, codeLockTimeout, codeDeadlock) {
		return false, mysqllock.ErrRecordHeld
	}
	return first, cmp.Or(err, restoreErr)
}

// forgetPage is how many records one transaction deletes.
const forgetPage = 1000

// A DELETE that scans would wait for the records of running handlers. So a SELECT finds the ids,
// and the DELETE looks each of them up.
const (
	isOldRecordSQL = ` WHERE consumer = ? AND handled_at <= UTC_TIMESTAMP(6) - INTERVAL ? MICROSECOND`
	oldRecordsSQL  = `SELECT HEX(id) FROM postrider_inbox` + isOldRecordSQL + ` ORDER BY handled_at LIMIT ?`
	forgetSQL      = `DELETE i FROM JSON_TABLE(?, '$[*]' COLUMNS (id CHAR(32) PATH '$')) AS j
	STRAIGHT_JOIN postrider_inbox AS i FORCE INDEX (PRIMARY) ON i.id = UNHEX(j.id)` + isOldRecordSQL
)

// Forget deletes the consumer's records that are older than the given duration. It returns how many
// it deleted, even if it also returns an error. It implements inbox.Forgetter.
func (i Inbox) Forget(ctx context.Context, consumer string, older time.Duration) (n int64, err error) {
	if err := contract.CheckInboxRetention("the argument older of Forget", older); err != nil {
		return 0, fmt.Errorf("delete old inbox records of consumer %s: %w", consumer, err)
	}
	for deleted := int64(forgetPage); deleted == forgetPage; n += deleted {
		if deleted, err = i.forgetOldest(ctx, []byte(consumer), older.Microseconds()); err != nil {
			return n, explainWrite(fmt.Errorf("delete old inbox records of consumer %s: %w", consumer, err))
		}
	}
	return n, nil
}

func (i Inbox) forgetOldest(ctx context.Context, consumer []byte, micros int64) (int64, error) {
	tx, err := i.DB.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted}) // locks no gaps
	if err != nil {
		return 0, err
	}
	defer func() { _ = tx.Rollback() }() // after a commit it does nothing
	var ids []string
	err = sqltx.EachRow(ctx, tx, oldRecordsSQL, []any{consumer, micros, forgetPage}, func(scan func(...any) error) error {
		ids = append(ids, "")
		return scan(&ids[len(ids)-1])
	})
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	list, _ := json.Marshal(ids) // strings cannot fail
	n, err := sqltx.Affected(tx.ExecContext(ctx, forgetSQL, string(list), consumer, micros))
	if err != nil {
		return 0, err
	}
	return n, tx.Commit()
}
