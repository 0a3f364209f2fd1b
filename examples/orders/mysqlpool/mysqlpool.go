// Package mysqlpool connects the services to MySQL or MariaDB.
package mysqlpool

import (
	"context"
	"database/sql"
	"errors"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
)

// ConnectError means that the server did not answer, or refused the login.
type ConnectError struct{ error }

// Unwrap returns the driver's error.
func (e ConnectError) Unwrap() error { return e.error }

// Hint says how to mend it.
func (ConnectError) Hint() string {
	return "check that MySQL runs at that address, that the database exists, and that this user may connect"
}

// Open returns a pool of at most so many connections, and the driver's settings.
func Open(ctx context.Context, url string, connections int) (*sql.DB, *mysql.Config, error) {
	cfg, err := mysqlurl.Parse(url)
	if err != nil {
		return nil, nil, err
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, nil, err
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)
	if err := db.PingContext(ctx); err != nil {
		return nil, nil, errors.Join(ConnectError{err}, db.Close())
	}
	return db, cfg, nil
}
