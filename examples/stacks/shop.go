package main

import (
	"context"
	"database/sql"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

//go:embed schema.sql
var createOrdersSQL string

// kind is a kind of database.
type kind int

const (
	onPostgres kind = iota
	onMySQL
	onSQLite
)

// shop has what all examples share.
type shop struct {
	db     *sql.DB
	kind   kind
	writer *outbox.Writer[outbox.SQLTx]
}

// Order is a row of the table orders.
type Order struct{ ID string }

// OrderPlaced is the payload of the topic placedOrders.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
}

// placedOrders is the topic of the examples' handlers, which need PostgreSQL.
var placedOrders = postrider.NewTopic[OrderPlaced]("orders", postrider.TopicOptions{Type: "order.created"})

// orderCreated returns the message about a new order.
func orderCreated(id string) outbox.Message {
	return outbox.Message{Topic: "orders", Key: id, Type: "order.created", Payload: fmt.Appendf(nil, `{"orderId":%q}`, id)}
}

// openShop opens the database and creates the tables. The caller closes shop.db.
func openShop(ctx context.Context, url string) (s *shop, err error) {
	switch scheme, file, _ := strings.Cut(url, ":"); scheme {
	case "postgres", "postgresql":
		s, err = openPostgres(ctx, url)
	case "mysql":
		s, err = openMySQL(ctx, url)
	case "sqlite":
		s, err = openSQLite(ctx, file)
	default:
		err = errors.New("the database must begin with postgres://, mysql:// or sqlite: (for example sqlite:shop.db)")
	}
	if err != nil {
		return nil, err
	}
	if _, err := s.db.ExecContext(ctx, createOrdersSQL); err != nil {
		return nil, errors.Join(err, s.db.Close())
	}
	return s, nil
}

func openPostgres(ctx context.Context, url string) (*shop, error) {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	if _, err := pgstore.Migrate(ctx, conn, pgstore.Options{}); err != nil {
		return nil, err
	}
	writer := outbox.NewWriter(pgstore.AnySQL{})
	return &shop{db: stdlib.OpenDB(*conn.Config()), kind: onPostgres, writer: writer}, nil
}

func openMySQL(ctx context.Context, url string) (*shop, error) {
	config, err := mysqlurl.Parse(url) // your application can use sql.Open with a DSN
	if err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	if err := mysqlstore.Migrate(ctx, db, mysqlstore.Options{}); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &shop{db: db, kind: onMySQL, writer: outbox.NewWriter(mysqlstore.AnySQL{})}, nil
}

func openSQLite(ctx context.Context, file string) (*shop, error) {
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(file))
	if err != nil {
		return nil, err
	}
	if err := sqlitestore.Migrate(ctx, db, sqlitestore.Options{}); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &shop{db: db, kind: onSQLite, writer: outbox.NewWriter(sqlitestore.AnySQL{})}, nil
}
