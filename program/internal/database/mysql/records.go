package mysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/sideeffect"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Records implements database.Database.
func (s *server) Records() *sideeffect.Records {
	return sideeffect.NewRecords(records{mysqlstore.Inbox{DB: s.pool}})
}

// records implements sideeffect.Store on a pool with autocommit. Values are in hexadecimal, which takes one round trip.
type records struct{ mysqlstore.Inbox }

const (
	insertRecordsSQL = `INSERT INTO postrider_inbox (consumer, id) `
	// checkRecordsSQL copies the records that exist, so it either writes nothing or finds a duplicate. Unlike a
	// SELECT, it also fails if the user or the server may not write. Its lock finds an uncommitted record.
	checkRecordsSQL = insertRecordsSQL + `SELECT consumer, id FROM postrider_inbox FORCE INDEX (PRIMARY)
		WHERE %s FOR UPDATE NOWAIT`
)

func (r records) AnyRecorded(ctx context.Context, consumer string, ids []uuid.UUID) (bool, error) {
	_, err := r.DB.ExecContext(ctx, fmt.Sprintf(checkRecordsSQL, recordsOf(consumer, ids)))
	if codeOf(err) == codeDuplicate {
		return true, nil
	}
	return false, err
}

func (r records) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	rows := make([]string, len(ids))
	for i, id := range ids {
		rows[i] = fmt.Sprintf("(x'%x', x'%x')", consumer, id[:])
	}
	_, err := r.DB.ExecContext(ctx, insertRecordsSQL+"VALUES "+strings.Join(rows, ", "))
	return err
}

// recordsOf returns the condition for a consumer's records of the messages. No character set applies to it.
func recordsOf(consumer string, ids []uuid.UUID) string {
	list := make([]string, len(ids))
	for i, id := range ids {
		list[i] = fmt.Sprintf("x'%x'", id[:])
	}
	return fmt.Sprintf("consumer = x'%x' AND id IN (%s)", consumer, strings.Join(list, ", "))
}
