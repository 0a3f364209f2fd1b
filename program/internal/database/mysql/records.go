package mysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/storage/mysqllock"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Records implements database.Database.
func (s *server) Records() *sideeffect.Records {
	return sideeffect.NewRecords(records{mysqlstore.Inbox{DB: s.recordsPool}})
}

// recordsSettings returns the settings of the pool for records. Its sessions hardly wait for a lock: MariaDB not at
// all, and MySQL for a second.
func recordsSettings(settings *mysql.Config) *mysql.Config {
	settings = poolSettings(settings)
	settings.MultiStatements = true
	settings.Params["innodb_lock_wait_timeout"] = mysqllock.ShortestWaitSQL
	return settings
}

// records implements sideeffect.Store on a pool with recordsSettings.
type records struct{ mysqlstore.Inbox }

// AnyRecorded inserts the records and rolls back. A locking read would miss a lock on the gap in which they belong.
func (r records) AnyRecorded(ctx context.Context, consumer string, ids []uuid.UUID) (bool, error) {
	conn, err := r.DB.Conn(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if _, err = conn.ExecContext(ctx, checkRecordsSQL(consumer, ids)); err == nil {
		return false, nil
	}
	if _, err := conn.ExecContext(ctx, "ROLLBACK"); err != nil { // the first error has skipped it
		sqltx.Discard(conn) // the pool must not get an open transaction
	}
	switch codeOf(err) {
	case codeDuplicate:
		return true, nil
	case codeLockTimeout:
		return false, mysqllock.ErrRecordHeld
	}
	return false, err
}

func (r records) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	_, err := r.DB.ExecContext(ctx, insertRecordsSQL(consumer, ids))
	return err
}

// checkRecordsSQL needs READ COMMITTED. Otherwise, after a duplicate, MySQL would lock the gaps of the earlier rows
// until the client rolls back, and a frozen client would stop all others.
func checkRecordsSQL(consumer string, ids []uuid.UUID) string {
	return "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; " + insertRecordsSQL(consumer, ids) + "; ROLLBACK"
}

// insertRecordsSQL writes its values in hexadecimal. That takes one round trip, and no character set applies.
func insertRecordsSQL(consumer string, ids []uuid.UUID) string {
	rows := make([]string, len(ids))
	for i, id := range ids {
		rows[i] = fmt.Sprintf("(x'%x', x'%x')", consumer, id[:])
	}
	return "INSERT INTO postrider_inbox (consumer, id) VALUES " + strings.Join(rows, ", ")
}
