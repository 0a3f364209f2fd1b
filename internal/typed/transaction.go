package typed

import (
	"context"
	"database/sql"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// txInbox is an inbox with either type of transaction.
type txInbox interface {
	publisher(run effect, around ...inbox.Middleware) outbox.Publisher
	consume(ctx context.Context, from inbox.Consumer, run effect, around ...inbox.Middleware) error
}

type effect func(ctx context.Context, tx any, m outbox.Message) error

type txInboxOf[Tx any] struct {
	inbox *inbox.Inbox[Tx]
}

func (i txInboxOf[Tx]) publisher(run effect, around ...inbox.Middleware) outbox.Publisher {
	return i.inbox.Publisher(func(ctx context.Context, tx Tx, m outbox.Message) error { return run(ctx, tx, m) }, around...)
}

func (i txInboxOf[Tx]) consume(ctx context.Context, from inbox.Consumer, run effect, around ...inbox.Middleware) error {
	return i.inbox.Consume(ctx, from, func(ctx context.Context, tx Tx, m outbox.Message) error { return run(ctx, tx, m) }, around...)
}

// sqlStore runs transactions of database/sql on the pool of an Inbox, whose DB must be a *pgxpool.Pool.
// All handlers of that pool share one limit, whichever transaction they take.
type sqlStore struct {
	pgstore.Inbox
}

// InTx opens a *sql.DB for each transaction. That costs little, because the pool has the connections, and
// leaves nothing to close when a worker or test ends.
func (s sqlStore) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	db := stdlib.OpenDBFromPool(s.DB.(*pgxpool.Pool))
	defer db.Close()
	return pgstore.SQLInbox{DB: db, Schema: s.Schema}.InTx(ctx, fn)
}

func (s sqlStore) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	return pgstore.SQLInbox{Schema: s.Schema}.Record(ctx, tx, consumer, id)
}
