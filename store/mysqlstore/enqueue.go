package mysqlstore

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/db/sqltx"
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

// Insert writes the messages, in this order. The error wraps ErrNoTables if the tables are missing,
// and ErrTransactionEnded if the server has ended the transaction.
func (AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Unprepared(tx)
	for err == nil && len(msgs) > 0 {
		var next insertion
		for len(msgs) > 0 && next.add(&msgs[0]) {
			msgs = msgs[1:]
		}
		err = insertGuarded(ctx, tx, func(condition string) error { return next.exec(ctx, tx, condition) })
	}
	return explainWrite(err)
}

// The limits of one INSERT. A larger message gets its own, so a payload that the table refuses never
// undoes other rows. On MySQL that would block other producers.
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
