package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/places"
	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// Inbox records which messages consumers have handled, in the same transaction as the handler's own
// writes. Pass it to inbox.New. The database must be migrated. Inbox is safe for concurrent use.
type Inbox struct {
	// DB is the database that the consumer's handler writes to: Store.DB, or a pool from OpenDB. It
	// is required.
	DB *sql.DB
}

var (
	_ inbox.Store[*sql.Tx] = Inbox{}
	_ inbox.Forgetter      = Inbox{}
	_ inbox.Reserver       = Inbox{}
)

const (
	recordHandledSQL = `INSERT INTO postrider_inbox (consumer, id) VALUES (?, ?) ON CONFLICT DO NOTHING`
	forgetHandledSQL = `DELETE FROM postrider_inbox WHERE consumer = ?1 AND id IN (SELECT id FROM postrider_inbox
	WHERE consumer = ?1 AND handled_at <= ` + sqlstore.SQLiteNow + ` - ?2 ORDER BY handled_at LIMIT ?3)`
)

// forgetPage is how many records one transaction deletes.
const forgetPage = 500

// Reserve implements inbox.Reserver. The handlers of one DB run one at a time, because each holds
// the file's only write lock. So the application and the relay wait for one handler at most.
func (i Inbox) Reserve(ctx context.Context) (release func(), err error) {
	return places.Take(ctx, i)
}

// PoolLimit tells a relay which pool Reserve limits, and how. Applications do not need it.
func (i Inbox) PoolLimit() (pool any, connections, handlers int) {
	return places.Limit(i.DB, 1)
}

// InTx runs fn in a transaction. It commits the transaction if fn returns nil, and otherwise rolls
// it back.
func (i Inbox) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	_, err := sqltx.Handler{DB: i.DB, Who: "sqlitestore: inbox"}.Run(ctx, fn)
	return err
}

// Record records in tx that the consumer has handled the message. first is false if that was
// already recorded. Only one transaction writes at a time, so Record waits for any other that is
// recording the same message.
func (Inbox) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	if err := checkLibrary(ctx, tx); err != nil {
		return false, fmt.Errorf("sqlitestore: %w", err)
	}
	n, err := sqltx.Affected(tx.ExecContext(ctx, recordHandledSQL, consumer, id[:]))
	if err != nil {
		return false, fmt.Errorf("sqlitestore: record message %s: %w", id, err)
	}
	return n == 1, nil
}

// Forget deletes the consumer's records that are older than the given duration. It returns how many
// it deleted, even if it also returns an error. It implements inbox.Forgetter.
func (i Inbox) Forget(ctx context.Context, consumer string, older time.Duration) (n int64, err error) {
	if err := contract.CheckInboxRetention("the argument older of Forget", older); err != nil {
		return 0, fmt.Errorf("sqlitestore: delete old inbox records of consumer %s: %w", consumer, err)
	}
	for {
		deleted, err := sqltx.Affected(i.DB.ExecContext(ctx, forgetHandledSQL, consumer, older.Microseconds(), forgetPage))
		if err != nil {
			return n, fmt.Errorf("sqlitestore: delete old inbox records of consumer %s: %w", consumer, err)
		}
		n += deleted
		if deleted < forgetPage {
			return n, nil
		}
	}
}
