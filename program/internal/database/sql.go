package database

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/outbox"
)

// EnqueueSQL does the work of Database.Enqueue with database/sql.
func EnqueueSQL(ctx context.Context, db *sql.DB, inserter outbox.Inserter[*sql.Tx], pages Pages) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // closing the connection rolls back, too
	writer := outbox.NewWriter(inserter).WithLargePayloads()
	if err := pages(func(page []outbox.Message) error { return writer.Enqueue(ctx, tx, page...) }); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return nil
}

// HandledSQL does the work of Database.Handled. The query returns ids, and microseconds since 1970.
func HandledSQL(ctx context.Context, db *sql.DB, query string, args ...any) (map[uuid.UUID]time.Time, error) {
	handled := map[uuid.UUID]time.Time{}
	return handled, sqltx.EachRow(ctx, db, query, args, func(scan func(...any) error) error {
		var id uuid.UUID
		var micros int64
		err := scan(&id, &micros)
		handled[id] = time.UnixMicro(micros)
		return err
	})
}
