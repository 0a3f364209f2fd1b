package sqltx

import (
	"context"

	"github.com/postrider/postrider/outbox"
)

// AllOrNone runs the statements of one enqueue on MySQL or SQLite. There an error undoes only its own statement,
// so the caller could commit the earlier ones.
func AllOrNone(ctx context.Context, tx outbox.SQLTx, statements int, insert func() error) error {
	if statements <= 1 {
		return insert()
	}
	if _, err := tx.ExecContext(ctx, "SAVEPOINT postrider_list"); err != nil {
		return err
	}
	err := insert()
	ctx = context.WithoutCancel(ctx)
	if err != nil {
		_, _ = tx.ExecContext(ctx, "ROLLBACK TO postrider_list") // if this fails, the transaction has ended
	}
	if _, releaseErr := tx.ExecContext(ctx, "RELEASE SAVEPOINT postrider_list"); err == nil {
		err = releaseErr
	}
	return err
}
