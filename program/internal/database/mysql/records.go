package mysql

import (
	"context"
	"database/sql/driver"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/sideeffect"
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
	settings.Params["innodb_lock_wait_timeout"] = `IF(@@version LIKE '%MariaDB%', 0, 1)`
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
	if _, err = conn.ExecContext(ctx, "BEGIN; "+insertRecordsSQL(consumer, ids)+"; ROLLBACK"); err == nil {
		return false, nil
	}
	if _, err := conn.ExecContext(ctx, "ROLLBACK"); err != nil { // the first error has skipped it
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // the pool must not get an open transaction
	}
	if codeOf(err) == codeDuplicate {
		return true, nil
	}
	return false, err
}

func (r records) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	_, err := r.DB.ExecContext(ctx, insertRecordsSQL(consumer, ids))
	return err
}

// insertRecordsSQL writes its values in hexadecimal. That takes one round trip, and no character set applies.
func insertRecordsSQL(consumer string, ids []uuid.UUID) string {
	rows := make([]string, len(ids))
	for i, id := range ids {
		rows[i] = fmt.Sprintf("(x'%x', x'%x')", consumer, id[:])
	}
	return "INSERT INTO postrider_inbox (consumer, id) VALUES " + strings.Join(rows, ", ")
}
