package sqlite

import (
	"context"
	"database/sql"
	"strings"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Records implements database.Database.
func (s *sqlite) Records() *sideeffect.Records {
	return sideeffect.NewRecords(records{sqlitestore.Inbox{DB: s.store.DB()}})
}

// records implements sideeffect.Store. Each statement has a transaction, because only that waits its turn for the
// file's write lock. With that lock, no record is held.
type records struct{ sqlitestore.Inbox }

func (r records) AnyRecorded(ctx context.Context, consumer string, ids []uuid.UUID) (known bool, err error) {
	rows, args := rowsOf(consumer, ids)
	err = r.InTx(ctx, func(tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM (`+rows+`)
			CROSS JOIN postrider_inbox ON consumer = column1 AND id = column2)`, args...).Scan(&known)
	})
	return known, err
}

func (r records) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	rows, args := rowsOf(consumer, ids)
	return r.InTx(ctx, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO postrider_inbox (consumer, id) `+rows+` ON CONFLICT DO NOTHING`, args...)
		return err
	})
}

// rowsOf returns the records as a VALUES clause.
func rowsOf(consumer string, ids []uuid.UUID) (rows string, args []any) {
	for _, id := range ids {
		args = append(args, consumer, id[:])
	}
	return "VALUES (?, ?)" + strings.Repeat(", (?, ?)", len(ids)-1), args
}
