package contender

import (
	"context"
	"database/sql"
	"sync/atomic"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Producer is an order service: each connection commits one order after the
// other, in transactions of begin, insert, perhaps enqueue, commit. What it
// commits counts as published.
type Producer struct {
	// Enqueue is how the message is written; empty: no message.
	Enqueue Enqueue
	// SQL means that the transactions are those of database/sql, with pgx as its driver.
	SQL bool
	// Shards is the field of pgstore.DirectSQL. With 0, pgstore.AnySQL enqueues.
	Shards int
	// Released gives the tables the check of release 0.7.0, instead of the trigger at commit.
	Released bool
}

// Enqueue is a way to write a message in the order's transaction.
type Enqueue string

const (
	// EnqueueBare inserts into a table that has nothing but a primary key.
	EnqueueBare Enqueue = "bare"
	// EnqueueWriter uses the Writer of package outbox.
	EnqueueWriter Enqueue = "writer"
	// EnqueueFunction calls the SQL function that migrate makes.
	EnqueueFunction Enqueue = "function"
	// EnqueueAdopted inserts into the bare table after `postrider adopt` has taken it over.
	EnqueueAdopted Enqueue = "adopted"
)

// Producers are the order services that are compared. Each driver's bare table comes before its others.
var Producers = []Entry{
	{"produce_order", "order alone", "no message", "", Producer{}},
	{"produce_bare", "order + bare table", "a table with one index, its primary key", "", Producer{Enqueue: EnqueueBare}},
	{"produce_writer", "order + postrider's Writer, Pgx", "outbox.Writer on pgstore.Pgx", "", Producer{Enqueue: EnqueueWriter}},
	{"produce_function", "order + postrider.enqueue()", "the SQL function, called by hand", "", Producer{Enqueue: EnqueueFunction}},
	{"produce_adopted", "order + adopted table", "the bare table with the trigger of postrider adopt", "", Producer{Enqueue: EnqueueAdopted}},
	{"produce_sql_bare", "order + bare table, database/sql", "the bare table", "", Producer{Enqueue: EnqueueBare, SQL: true}},
	{"produce_sql_writer", "order + postrider's Writer, database/sql", "outbox.Writer on pgstore.AnySQL", "", Producer{Enqueue: EnqueueWriter, SQL: true}},
	{"produce_sql_shards", "order + postrider's Writer, DirectSQL", "a plain INSERT", "", Producer{Enqueue: EnqueueWriter, SQL: true, Shards: pgstore.DefaultShards}},
}

// CommitCost are pairs of producers: first as in release 0.7.0, then with the trigger at commit.
var CommitCost = []Entry{
	{"writer_released", "Writer, Pgx, 0.7.0", "", "", Producer{Enqueue: EnqueueWriter, Released: true}},
	{"writer_trigger", "Writer, Pgx", "", "", Producer{Enqueue: EnqueueWriter}},
	{"function_released", "postrider.enqueue(), 0.7.0", "", "", Producer{Enqueue: EnqueueFunction, Released: true}},
	{"function_trigger", "postrider.enqueue()", "", "", Producer{Enqueue: EnqueueFunction}},
}

// releasedSQL drops the triggers, and adds the check with which the migration 0017_wake woke relays.
const releasedSQL = `DROP FUNCTION postrider.commit_trigger CASCADE;
	ALTER DOMAIN postrider.message_topic ADD CONSTRAINT wake_relays CHECK (CASE
		WHEN NOT has_sequence_privilege('postrider.wake_budget'::regclass, 'SELECT') THEN true
		WHEN coalesce(pg_sequence_last_value('postrider.wake_budget'), 0) = 0 THEN true
		WHEN NOT has_sequence_privilege('postrider.wake_budget'::regclass, 'UPDATE') THEN true
		WHEN current_setting('transaction_read_only') = 'on' THEN true
		WHEN current_setting('max_prepared_transactions') <> '0' THEN true
		WHEN current_setting('synchronous_standby_names') <> '' THEN true
		WHEN pg_notification_queue_usage() > 0.5 THEN true
		WHEN setval('postrider.wake_budget', greatest(pg_sequence_last_value('postrider.wake_budget') - 1, 0)) IS NULL THEN true
		ELSE pg_notify('postrider_wake', 'postrider') IS NOT NULL END) NOT VALID`

const (
	ordersTable = `CREATE TABLE orders (
		id           uuid        PRIMARY KEY,
		customer_id  text        NOT NULL,
		amount_cents bigint      NOT NULL,
		created_at   timestamptz NOT NULL DEFAULT clock_timestamp())`
	bareTable = `CREATE TABLE bare_outbox (
		seq          bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		id           uuid        NOT NULL,
		created_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
		topic        text        NOT NULL,
		key          text        NOT NULL,
		type         text        NOT NULL,
		content_type text        NOT NULL DEFAULT 'application/json',
		headers      json,
		payload      bytea       NOT NULL)`

	insertOrderSQL     = `INSERT INTO orders (id, customer_id, amount_cents) VALUES ($1, $2, $3)`
	insertBareSQL      = `INSERT INTO bare_outbox (id, topic, key, type, payload) VALUES ($1, $2, $3, $4, $5)`
	enqueueFunctionSQL = `SELECT postrider.enqueue($1, $2::bytea, $3, $4)`
)

// Setup makes the table of orders and the outboxes.
func (p Producer) Setup(ctx context.Context, db *pgxpool.Pool) error {
	if err := exec(ctx, db, ordersTable, bareTable); err != nil {
		return err
	}
	if err := (Postrider{}).Setup(ctx, db); err != nil {
		return err
	}
	switch {
	case p.Released:
		return exec(ctx, db, releasedSQL)
	case p.Enqueue == EnqueueAdopted:
		return adopt(ctx, db.Config().ConnString(), "bare_outbox")
	}
	return nil
}

// Fill does nothing: a producer needs no messages.
func (Producer) Fill(context.Context, *pgxpool.Pool) error { return nil }

// Reset empties the tables.
func (Producer) Reset(ctx context.Context, db *pgxpool.Pool) error {
	truncate := "TRUNCATE orders, bare_outbox"
	for shard := range pgstore.DefaultShards {
		truncate += ", " + pgstore.Schema("").Log(shard)
	}
	return exec(ctx, db, truncate)
}

// WarmUp is the number of orders that each connection commits before the clock starts. PostgreSQL
// plans a statement anew for its first five runs, and each shard has a statement.
const WarmUp = 10 * pgstore.DefaultShards

// Open connects, and warms new connections up.
func (p Producer) Open(ctx context.Context, o Options, sink *Sink) (func(context.Context) error, error) {
	cold := kept == nil
	pool, err := connect(ctx, o.URL, o.Connections)
	if err != nil {
		return nil, err
	}
	err = p.produce(ctx, pool, func(n int) bool { return cold && n < WarmUp*o.Connections }, func(int) {})
	return func(ctx context.Context) error {
		return p.produce(context.WithoutCancel(ctx), pool, func(n int) bool { return n == 0 || ctx.Err() == nil }, func(n int) {
			sink.Mark(n)
			sink.Batch(1)
		})
	}, err
}

// produce commits numbered orders on all connections of the pool, as long as they are wanted.
func (p Producer) produce(ctx context.Context, pool *pgxpool.Pool, wanted func(n int) bool, committed func(n int)) error {
	connections := int(pool.Config().MaxConns)
	commit := p.withPgx(ctx, pool)
	if p.SQL {
		db := stdlib.OpenDBFromPool(pool)
		defer db.Close()
		db.SetMaxIdleConns(connections)
		commit = p.withSQL(ctx, db)
	}
	var group errgroup.Group
	var number atomic.Int64
	next := func() int { return int(number.Add(1) - 1) }
	for range connections {
		group.Go(func() error {
			for n := next(); wanted(n); n = next() {
				if err := commit(NewMessage(n)); err != nil {
					return err
				}
				committed(n)
			}
			return nil
		})
	}
	return group.Wait()
}

func (p Producer) withPgx(ctx context.Context, pool *pgxpool.Pool) func(Message) error {
	writer := outbox.NewWriter(pgstore.Pgx{})
	return func(m Message) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return order(ctx, p.Enqueue, tx, tx.Exec, writer, m) })
	}
}

func (p Producer) withSQL(ctx context.Context, db *sql.DB) func(Message) error {
	writer := outbox.NewWriter(pgstore.AnySQL{})
	if p.Shards > 0 {
		writer = outbox.NewWriter(pgstore.DirectSQL{Shards: p.Shards})
	}
	return func(m Message) error {
		return sqltx.InTx(ctx, db, func(tx *sql.Tx) error { return order(ctx, p.Enqueue, outbox.SQLTx(tx), tx.ExecContext, writer, m) })
	}
}

// order writes an order and its message. run runs a statement in tx.
func order[Tx, Result any](ctx context.Context, how Enqueue, tx Tx, run func(context.Context, string, ...any) (Result, error), writer *outbox.Writer[Tx], m Message) error {
	_, err := run(ctx, insertOrderSQL, uuid.New(), "c1", 4999)
	if err != nil {
		return err
	}
	switch how {
	case EnqueueBare, EnqueueAdopted:
		_, err = run(ctx, insertBareSQL, uuid.New(), "orders", m.Key, "order.created", m.Payload)
	case EnqueueWriter:
		err = writer.Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: m.Key, Type: "order.created", Payload: m.Payload})
	case EnqueueFunction:
		_, err = run(ctx, enqueueFunctionSQL, "orders", m.Payload, m.Key, "order.created")
	}
	return err
}
