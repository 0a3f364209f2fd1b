package sqltx

import (
	"context"
	"strings"
	"time"

	"github.com/postrider/postrider/outbox"
)

// sqliteBusyWriting is why SQLite refuses a savepoint while the caller reads the rows of a RETURNING clause.
const sqliteBusyWriting = "SQL statements in progress"

// undoTimeout limits a statement that must run after the caller's context has ended. If it passes, the driver closes
// the connection, and so nothing commits.
const undoTimeout = 5 * time.Second

// UndoContext returns the context for such a statement.
func UndoContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
}

// AllOrNone runs the statements of one enqueue on MySQL or SQLite. There an error undoes only its own statement,
// so the caller could commit the earlier ones.
func AllOrNone(ctx context.Context, tx outbox.SQLTx, statements int, insert func() error) error {
	if statements <= 1 {
		return insert()
	}
	_, err := tx.ExecContext(ctx, "SAVEPOINT postrider_list")
	if err != nil && strings.Contains(err.Error(), sqliteBusyWriting) {
		return insert()
	}
	if err != nil {
		return err
	}
	err = insert()
	ctx, cancel := UndoContext(ctx)
	defer cancel()
	if err != nil {
		_, _ = tx.ExecContext(ctx, "ROLLBACK TO postrider_list") // if this fails, the transaction has ended
	}
	if _, releaseErr := tx.ExecContext(ctx, "RELEASE SAVEPOINT postrider_list"); err == nil {
		err = releaseErr
	}
	return err
}
