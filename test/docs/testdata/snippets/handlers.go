package snippets

import (
	"context"
	"database/sql"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

func handlerOnSQLite(store *sqlitestore.Store, invoice func(context.Context, *sql.Tx, outbox.Message) error) (*relay.Relay, error) {
	billing := inbox.New(sqlitestore.Inbox{DB: store.DB()}, "billing", inbox.Options{})
	r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{
		{Name: "billing", Topics: []string{"orders"}, Publisher: billing.Publisher(invoice, inbox.Timeout(time.Second))},
	}})
	return r, err
}

func handlerOnPostgreSQL(pool *pgxpool.Pool) relay.Route {
	billing := inbox.New(pgstore.Inbox{DB: pool}, "billing", inbox.Options{})
	route := relay.Route{
		Name: "billing", Topics: []string{"orders"}, Publisher: billing.Publisher(book),
	}
	return route
}

func book(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
	attempt := inbox.AttemptOf(ctx)
	_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id, ordered_at) VALUES ($1, $2)`, m.Key, attempt.EnqueuedAt)
	return err
}
