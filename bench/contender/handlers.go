package contender

import (
	"context"
	"log/slog"
	"os"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Handlers run the same transaction for each message: an inbox record and an invoice. The first
// one is the limit.
var Handlers = []Entry{
	{"handler_loop", "bare loop", "the limit: reads pages of 1000; no order, no retry, notes no progress", "", Handler{nil, handleInLoop}},
	{"handler_postrider", "postrider", "order per key; default settings", "", Handler{Postrider{}, handleInRelay}},
	{"handler_river", "river", "no order; 2000 workers share the transactions, fetch pause 2 ms", riverModule, Handler{River{}, handleInRiver}},
}

const (
	// HandlerTransactions is how many transactions each contender runs at the same time.
	HandlerTransactions = defaults.Concurrency
	// handlerConnections leaves some for reading messages and saving progress.
	handlerConnections = HandlerTransactions + 4
)

// Handler gives the messages of a queue to a handler in the same process.
type Handler struct {
	queue Contender // holds the messages; nil: they stay in bench_source
	work  func(ctx context.Context, db *pgxpool.Pool, sink *Sink) error
}

// Setup makes the tables of the queue, the inbox and the invoices.
func (h Handler) Setup(ctx context.Context, db *pgxpool.Pool) error {
	if h.queue != nil {
		if err := h.queue.Setup(ctx, db); err != nil {
			return err
		}
	}
	if _, err := pgstore.MigrateInbox(ctx, db, pgstore.Options{}); err != nil {
		return err
	}
	return exec(ctx, db, `CREATE TABLE invoices (order_id text NOT NULL, n integer NOT NULL)`)
}

// Fill fills the queue.
func (h Handler) Fill(ctx context.Context, db *pgxpool.Pool) error {
	if h.queue == nil {
		return exec(ctx, db, `CREATE INDEX IF NOT EXISTS bench_source_n ON bench_source (n)`, `ANALYZE bench_source`)
	}
	return h.queue.Fill(ctx, db)
}

// Reset empties all tables.
func (h Handler) Reset(ctx context.Context, db *pgxpool.Pool) error {
	if h.queue != nil {
		if err := h.queue.Reset(ctx, db); err != nil {
			return err
		}
	}
	return exec(ctx, db, `TRUNCATE invoices, postrider.inbox`)
}

// Open connects.
func (h Handler) Open(ctx context.Context, o Options, sink *Sink) (func(context.Context) error, error) {
	db, err := connect(ctx, o.URL, handlerConnections)
	return func(ctx context.Context) error { return h.work(ctx, db, sink) }, err
}

func invoice(ctx context.Context, tx pgx.Tx, key string, n int) error {
	_, err := tx.Exec(ctx, `INSERT INTO invoices VALUES ($1, $2)`, key, n)
	return err
}

// invoiceOnce is the transaction of an inbox with the handler invoice, written with pgx alone.
func invoiceOnce(ctx context.Context, db *pgxpool.Pool, sink *Sink, id uuid.UUID, key string, n int) error {
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		first, err := tx.Exec(ctx, `INSERT INTO postrider.inbox (consumer, id) VALUES ($1, $2) ON CONFLICT DO NOTHING`, "billing", id)
		if err != nil || first.RowsAffected() == 0 {
			return err
		}
		return invoice(ctx, tx, key, n)
	})
	return committed(sink, n, err)
}

// committed counts a message if its transaction had no error.
func committed(sink *Sink, n int, err error) error {
	if err == nil {
		sink.Mark(n)
		sink.Batch(1)
	}
	return err
}

func handleInLoop(ctx context.Context, db *pgxpool.Pool, sink *Sink) error {
	const page = 1000
	type row struct {
		N            int
		ID           uuid.UUID
		Key, Payload string
	}
	messages, work := make(chan row, page), context.WithoutCancel(ctx)
	all, running := errgroup.WithContext(ctx)
	for range HandlerTransactions {
		all.Go(func() error {
			for m := range messages {
				if err := invoiceOnce(work, db, sink, m.ID, m.Key, m.N); err != nil {
					return err
				}
			}
			return nil
		})
	}
	all.Go(func() error {
		defer close(messages)
		for last := -1; ; {
			rows, _ := db.Query(work, `SELECT n, id, key, payload FROM bench_source WHERE n > $1 ORDER BY n LIMIT $2`, last, page)
			read, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
			if err != nil || len(read) == 0 {
				return err
			}
			for _, m := range read {
				select {
				case messages <- m:
					last = m.N
				case <-running.Done():
					return nil
				}
			}
		}
	})
	if err := all.Wait(); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func handleInRelay(ctx context.Context, db *pgxpool.Pool, sink *Sink) error {
	billing := inbox.New(pgstore.Inbox{DB: db}, "billing", inbox.Options{}).Publisher(
		func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
			return invoice(ctx, tx, m.Key, numberOf(m.Payload))
		},
		func(handle inbox.Handler) inbox.Handler {
			return func(ctx context.Context, m outbox.Message) error {
				return committed(sink, numberOf(m.Payload), handle(ctx, m))
			}
		})
	r, err := pgrelay.New(db, pgstore.DefaultSchema, relay.Config{
		Routes: []relay.Route{{Name: "billing", Topics: []string{"orders"}, Publisher: billing}},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		return err
	}
	return r.Run(ctx)
}

// handleInRiver lets river fetch many jobs ahead, as the relay does. Its jobs have no UUID, so each
// gets a random one, like those of the other contenders.
func handleInRiver(ctx context.Context, db *pgxpool.Pool, sink *Sink) error {
	turns := make(chan struct{}, HandlerTransactions)
	run, err := workRiver(db, riverWorkers, river.WorkFunc(func(ctx context.Context, job *river.Job[orderCreated]) error {
		turns <- struct{}{}
		defer func() { <-turns }()
		return invoiceOnce(ctx, db, sink, uuid.New(), job.Args.OrderID, digits(job.Args.N))
	}))
	if err != nil {
		return err
	}
	return run(ctx)
}
