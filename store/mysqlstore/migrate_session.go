package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/store/internal/migration"
)

const (
	// migrationSessionSQL makes a session independent of the user's settings. With wait_timeout, the
	// server ends the session of a frozen client, and so frees its locks.
	migrationSessionSQL = `SET NAMES utf8mb4, autocommit = 1, completion_type = 0, sql_safe_updates = 0,
	sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', wait_timeout = 10`
	// Names of locks are the same in all databases, and have at most 64 characters.
	migrationLockName = `CONCAT_WS(' ', 'postrider migrate', CRC32(DATABASE()))`
	// migrationLockSQL waits a second for the lock.
	migrationLockSQL = `SELECT DATABASE() IS NOT NULL, GET_LOCK(` + migrationLockName + `, 1) <=> 1`
	// shortestWaitSQL is the lowest time-out for a lock that the server takes, in seconds.
	shortestWaitSQL = `IF(@@version LIKE '%MariaDB%', 0, 1)`
)

var errNoDatabase = errors.New("the connection has no database: add its name after the address, as in /shop")

// busyTableTimeout is how long a migration tries to change a table that is in use.
const busyTableTimeout = time.Minute

// inMigration runs change on a connection that holds the database's lock for migrations.
func inMigration(ctx context.Context, db *sql.DB, change func(*sql.Conn, migration.History) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("mysqlstore: migrate: %w", err)
		}
	}()
	h, err := knownMigrations()
	if err != nil {
		return err
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer discardConn(conn)
	if err := checkServer(ctx, conn); err != nil {
		return err
	}
	if _, err := conn.ExecContext(ctx, migrationSessionSQL); err != nil {
		return err
	}
	for {
		var hasDatabase, locked bool
		switch err := conn.QueryRowContext(ctx, migrationLockSQL).Scan(&hasDatabase, &locked); {
		case err != nil:
			return fmt.Errorf("wait for other migrations: %w", err)
		case !hasDatabase:
			return errNoDatabase
		case locked:
			return change(conn, h)
		}
	}
}

// runScript runs the statements of a migration. They wait only briefly for a table, because all its
// users would wait behind them.
func runScript(ctx context.Context, conn *sql.Conn, statements ...string) error {
	for _, s := range append([]string{"SET lock_wait_timeout = " + shortestWaitSQL}, statements...) {
		if err := execWhenFree(ctx, conn, s); err != nil {
			return err
		}
	}
	return nil
}

// execWhenFree repeats a statement while transactions use its table. Its pauses are longer than its
// attempts, so that the table is free most of the time.
func execWhenFree(ctx context.Context, conn *sql.Conn, statement string) error {
	for end := time.Now().Add(busyTableTimeout); ; {
		began := time.Now()
		_, err := conn.ExecContext(ctx, statement)
		if !hasCode(err, codeLockTimeout) {
			return err
		}
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(min(20*time.Millisecond+3*time.Since(began), 3*time.Second)):
			if time.Now().Before(end) {
				continue
			}
		}
		return fmt.Errorf("open transactions use the tables: end them (see information_schema.innodb_trx), then migrate again: %w", err)
	}
}
