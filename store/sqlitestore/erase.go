package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/erasure"
)

// Eraser returns the operations behind `postrider erase`. Applications do not need it.
func (a *Admin) Eraser() erasure.Store { return eraser{a.sharedAdmin.Eraser(), a.db} }

type eraser struct {
	erasure.Store
	db *sql.DB
}

// Vacuum writes the file anew and empties its write-ahead log. Until then, both keep old versions of
// rows. The pragma secure_delete would miss those that other connections have left.
func (e eraser) Vacuum(ctx context.Context) error {
	if _, err := e.db.ExecContext(ctx, "VACUUM"); err != nil {
		return fmt.Errorf("vacuum the file: %w", err)
	}
	// A checkpoint waits for readers and writers, but not for another checkpoint.
	for range 5 {
		var busy bool
		if err := e.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int)); err != nil {
			return fmt.Errorf("empty the write-ahead log: %w", err)
		}
		if !busy {
			return nil
		}
		backoff.Pause(ctx, time.Second)
	}
	return errors.New("an open transaction of another program keeps old data in the file: end it")
}
