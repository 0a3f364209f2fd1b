package mysqlstore

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

// SQL enqueues messages in the application's own *sql.Tx. The tables must be in the database of its
// connection. It is safe for concurrent use.
type SQL struct{}

// AnySQL is like SQL, but also accepts the transactions of sqlx, bun, GORM and ent; see
// outbox.SQLTx.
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

// Insert writes all messages in this order, or none. The error wraps ErrNoTables if the tables are
// missing, and ErrTransactionEnded if the server has ended the transaction.
func (AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Unprepared(tx)
	if err != nil {
		return explainWrite(err)
	}
	var all []*insertion
	for len(msgs) > 0 {
		next := &insertion{}
		for len(msgs) > 0 && next.add(&msgs[0]) {
			msgs = msgs[1:]
		}
		all = append(all, next)
	}
	return explainWrite(sqltx.AllOrNone(ctx, tx, len(all), func() error {
		for _, next := range all {
			if err := insertGuarded(ctx, tx, func(condition string) error { return next.exec(ctx, tx, condition) }); err != nil {
				return err
			}
		}
		return nil
	}))
}

// The limits of one INSERT. A larger message gets its own.
const (
	insertionRows  = 500
	insertionBytes = 256 << 10
)

// insertion is one INSERT of messages.
type insertion struct {
	args        []any
	rows, bytes int
}

// add adds a message if it fits. Texts go as bytes, so the connection's character set does not matter.
func (in *insertion) add(m *outbox.Message) bool {
	headers, payload := contentArgs(m)
	size := len(m.Topic) + len(m.Key) + len(m.Type) + len(payload) + len(m.ContentType) + len(headers)
	if in.rows == insertionRows || in.rows > 0 && in.bytes+size > insertionBytes {
		return false
	}
	in.rows++
	in.bytes += size
	in.args = append(in.args, hex.EncodeToString(m.ID[:]), []byte(m.Topic), []byte(m.Key), []byte(m.Type), payload,
		[]byte(m.ContentType), headers, datetimeArg(m.NotBefore), datetimeArg(m.Expires))
	return true
}

// contentArgs returns the values of the columns headers and payload.
func contentArgs(m *outbox.Message) (headers, payload []byte) {
	headers, payload = []byte("{}"), m.Payload
	if len(m.Headers) > 0 {
		headers, _ = json.Marshal(m.Headers) // strings cannot fail
	}
	if payload == nil {
		payload = []byte{} // nil would be NULL
	}
	return headers, payload
}

// exec runs the INSERT. If the SQL condition is false, the first id is empty, and the table
// refuses the statement. INSERT with SELECT and WHERE would make MariaDB lock the table's counter.
func (in *insertion) exec(ctx context.Context, tx outbox.SQLTx, condition string) error {
	const rest = ", ?, ?, ?, ?, ?, ?, ?, ?)"
	_, err := tx.ExecContext(ctx, "INSERT INTO postrider_outbox (id, topic, message_key, type, payload, content_type, headers, not_before, expires) "+
		"VALUES (IF("+condition+", UNHEX(?), '')"+rest+strings.Repeat(", (UNHEX(?)"+rest, in.rows-1), in.args...)
	return explainPacket(err, in.bytes)
}

// explainPacket adds advice to the error of a statement that may have been too large. err may be nil.
func explainPacket(err error, bytes int) error {
	if bytes > insertionBytes && (isBroken(err) || hasCode(err, codePacketTooLarge, codeUnknown) || errors.Is(err, mysql.ErrPktTooLarge)) {
		return fmt.Errorf("send a large message (the server's max_allowed_packet should be at least %dM): %w", 2*(bytes>>20+1), err)
	}
	return err
}

// datetimeArg returns a time as text, because the driver would convert a time.Time to the zone of
// the DSN. The zero time becomes NULL.
func datetimeArg(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format("2006-01-02 15:04:05.000000")
}

// ErrTransactionEnded means that the server has ended a transaction that the application still uses.
// A deadlock rolls a transaction back, and a statement such as CREATE TABLE commits it. Each later
// statement would commit on its own.
var ErrTransactionEnded = errors.New("the server has ended the transaction, after a deadlock or a statement such as CREATE TABLE: " +
	"return the error of each statement, and begin a new transaction")

var errBulkSession = errors.New("with unique_checks and foreign_key_checks both off, MariaDB would block all other producers: turn one of them on")

// notBulkSQL is false in a session that locks an empty table when it inserts. Only MariaDB does
// that, and only MariaDB runs the comment.
const notBulkSQL = `TRUE /*M! AND (@@unique_checks OR @@foreign_key_checks) */`

// metMySQL says that this process has met a server without the variable in_transaction. A
// transaction does not tell which server it is on. The slower guard is right on both.
var metMySQL atomic.Bool

// insertGuarded inserts only inside a transaction. On MariaDB the INSERT checks that itself. MySQL
// gives a statement no way to know, so there it takes two more round trips. insert runs the
// statement, with an empty id if the SQL condition is false.
func insertGuarded(ctx context.Context, tx outbox.SQLTx, insert func(condition string) error) error {
	if !metMySQL.Load() {
		err := insert("@@in_transaction AND " + notBulkSQL)
		if hasCode(err, codeNoVariable) {
			metMySQL.Store(true)
		} else if !isConditionFalse(err) {
			return err
		}
	}
	if err := inOneTransaction(ctx, tx, "postrider_enqueue", func() error { return nil }); err != nil {
		return err
	}
	err := insert(notBulkSQL)
	if isConditionFalse(err) {
		return errBulkSession
	}
	return err
}

// isConditionFalse reports whether the condition of insertGuarded has stopped the INSERT.
func isConditionFalse(err error) bool {
	return hasCode(err, codeCheckFailed) && strings.Contains(err.Error(), "_id_has_16_bytes")
}

// inOneTransaction runs fn. It returns ErrTransactionEnded unless the same transaction was open
// before and after. A savepoint shows that, because it ends with its transaction.
func inOneTransaction(ctx context.Context, tx outbox.SQLTx, savepoint string, fn func() error) error {
	if _, err := tx.ExecContext(ctx, "SAVEPOINT "+savepoint); err != nil {
		return err
	}
	if err := fn(); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, "RELEASE SAVEPOINT "+savepoint)
	if hasCode(err, codeNoSavepoint) {
		return ErrTransactionEnded
	}
	return err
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
