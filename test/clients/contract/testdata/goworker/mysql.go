package main

import (
	"context"
	"database/sql"
	"net/url"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
)

// newMySQLRelay runs untyped handlers, the only kind that Go has on MySQL. Steps and commands cannot use the pool.
func newMySQLRelay() *relay.Relay {
	login := mysqlLogin()
	db, err := sql.Open("mysql", login.FormatDSN())
	check(err)
	db.SetMaxOpenConns(int(description.Pool))
	store, err := mysqlstore.Open(context.Background(), login)
	check(err)

	config := relay.Config{Store: store, Lease: milliseconds(description.LeaseMS), Drain: milliseconds(description.DrainMS)}
	for _, h := range description.Handlers {
		handle := func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
			return untypedHandler[mysqlExecutor](h.Name, nil)(ctx, mysqlExecutor{tx}, m)
		}
		config.Routes = append(config.Routes, newRoute(h, mysqlstore.Inbox{DB: db}, handle))
	}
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

// mysqlExecutor accepts PostgreSQL's placeholders, if they are in order.
type mysqlExecutor struct{ tx *sql.Tx }

var placeholder = regexp.MustCompile(`\$\d`)

func (e mysqlExecutor) Exec(ctx context.Context, statement string, values ...any) (pgconn.CommandTag, error) {
	_, err := e.tx.ExecContext(ctx, placeholder.ReplaceAllString(statement, "?"), values...)
	return pgconn.CommandTag{}, err
}
