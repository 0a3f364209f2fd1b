package sqltx

import (
	"context"
	"strings"

	"github.com/postrider/postrider/outbox"
)

// sqliteBusyWriting is why SQLite refuses a savepoint while the caller reads the rows of a RETURNING clause.
const sqliteBusyWriting = "SQL statements in progress"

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
	ctx = context.WithoutCancel(ctx)
	if err != nil {
		_, _ = tx.ExecContext(ctx, "ROLLBACK TO postrider_list") // if this fails, the transaction has ended
	}
	if _, releaseErr := tx.ExecContext(ctx, "RELEASE SAVEPOINT postrider_list"); err == nil {
		err = releaseErr
	}
	return err
}
