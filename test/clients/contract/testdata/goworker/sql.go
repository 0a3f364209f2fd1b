package main

import (
	"context"
	"database/sql"
	"net/url"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

func newMySQLRelay() *relay.Relay {
	login := mysqlLogin()
	db, err := sql.Open("mysql", login.FormatDSN())
	check(err)
	db.SetMaxOpenConns(int(description.Pool))
	store, err := mysqlstore.Open(context.Background(), login)
	check(err)
	return newSQLRelay(store, mysqlstore.Inbox{DB: db})
}

func newSQLiteRelay(path string) *relay.Relay {
	store, err := sqlitestore.Open(context.Background(), path, sqlitestore.Options{})
	check(err)
	return newSQLRelay(store, sqlitestore.Inbox{DB: store.DB()})
}

// newSQLRelay runs untyped handlers, the only kind that Go has on MySQL and SQLite. Steps and commands cannot use the pool.
func newSQLRelay(store relay.Store, records inbox.Store[*sql.Tx]) *relay.Relay {
	config := relay.Config{Store: store, Lease: milliseconds(description.LeaseMS), Drain: milliseconds(description.DrainMS)}
	for _, h := range description.Handlers {
		config.Routes = append(config.Routes, newRoute(h, records, nil, func(tx *sql.Tx) executor { return positionalExecutor{tx} }))
	}
	config.Schedules = schedules()
	r, err := relay.New(config)
	check(err)
	return r
}

func mysqlLogin() *mysql.Config {
	address, err := url.Parse(description.DatabaseURL)
	check(err)
	login := mysql.NewConfig()
	login.Net, login.Addr = "tcp", address.Host
	login.User = address.User.Username()
	login.Passwd, _ = address.User.Password()
	login.DBName = strings.TrimPrefix(address.Path, "/")
	return login
}

// positionalExecutor accepts PostgreSQL's placeholders, if they are in order.
type positionalExecutor struct{ tx *sql.Tx }

var placeholder = regexp.MustCompile(`\$\d`)

func (e positionalExecutor) Exec(ctx context.Context, statement string, values ...any) (pgconn.CommandTag, error) {
	_, err := e.tx.ExecContext(ctx, placeholder.ReplaceAllString(statement, "?"), values...)
	return pgconn.CommandTag{}, err
}
