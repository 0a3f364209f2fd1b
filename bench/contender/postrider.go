package contender

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Postrider is this project with its default settings.
type Postrider struct {
	// WAL has a stream of the write-ahead log tell the relay what commits;
	// otherwise it polls.
	WAL bool
}

// postriderConnections is the default of the setting limits.connections.
const postriderConnections = 8

// Rereads marks it as one that leaves the messages in place.
func (Postrider) Rereads() {}

// Setup migrates.
func (Postrider) Setup(ctx context.Context, db *pgxpool.Pool) error {
	_, err := pgstore.Migrate(ctx, db, pgstore.Options{})
	return err
}

// Fill copies the source into the shards' logs.
func (Postrider) Fill(ctx context.Context, db *pgxpool.Pool) error {
	const prepare = `CREATE TEMPORARY TABLE sharded ON COMMIT DROP AS SELECT *, postrider.shard_of(key) AS shard FROM bench_source`
	const fill = `INSERT INTO %s (id, topic, key, type, payload)
		SELECT id, 'orders', key, 'order.created', convert_to(payload, 'UTF8') FROM sharded WHERE shard = %d ORDER BY n`
	statements := []string{prepare}
	for shard := range pgstore.DefaultShards {
		statements = append(statements, fmt.Sprintf(fill, pgstore.Schema("").Log(shard), shard))
	}
	return exec(ctx, db, statements...)
}

// Reset makes the tables anew.
func (p Postrider) Reset(ctx context.Context, db *pgxpool.Pool) error {
	if err := exec(ctx, db, "DROP SCHEMA postrider CASCADE"); err != nil {
		return err
	}
	return p.Setup(ctx, db)
}

// Insert enqueues through the Writer of package outbox.
func (Postrider) Insert(context.Context, *pgxpool.Pool) (func(ctx context.Context, tx pgx.Tx, m Message) error, error) {
	writer := outbox.NewWriter(pgstore.Pgx{})
	return func(ctx context.Context, tx pgx.Tx, m Message) error {
		return writer.Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: m.Key, Type: "order.created", Payload: m.Payload})
	}, nil
}

// FillSent fills the logs and lets a relay publish what is in them.
func (p Postrider) FillSent(ctx context.Context, db *pgxpool.Pool, reader string) error {
	var n int
	if err := db.QueryRow(ctx, "SELECT count(*) FROM bench_source").Scan(&n); err != nil {
		return err
	}
	if err := p.Fill(ctx, db); err != nil {
		return err
	}
	sink := NewSink(0, 0)
	defer Disconnect()
	run, err := p.Open(ctx, Options{URL: db.Config().ConnString(), Reader: reader}, sink)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for sink.Count() < n && running.Err() == nil {
			pause(running, idlePause)
		}
		stop()
	}()
	if err := run(running); err != nil {
		return err
	}
	if sink.Count() != n {
		return fmt.Errorf("%d messages of %d were published: %w", sink.Count(), n, context.Cause(ctx))
	}
	return nil
}

// Open connects as the command does, and waits for the stream where there is one.
func (p Postrider) Open(ctx context.Context, o Options, sink *Sink) (func(context.Context) error, error) {
	db, err := connectPostrider(ctx, o.URL)
	if err != nil {
		return nil, err
	}
	// Each round has a new route. It would first count what earlier ones have sent, to warn of repeats.
	if _, err := db.Exec(ctx, `DELETE FROM postrider.cursor WHERE route <> $1`, o.Reader); err != nil {
		return nil, err
	}
	config := poll.Config{Pool: db}
	end := func(context.Context) error { return nil }
	if p.WAL {
		s, err := startStream(ctx, db, o.URL)
		if err != nil {
			return nil, err
		}
		config.Stream, end = s, func(context.Context) error { s.stop(); return nil }
	}
	r, err := newRelay(config, o, sink)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		return errors.Join(r.Run(ctx), end(ctx))
	}, nil
}

// connectPostrider connects as the command does.
func connectPostrider(ctx context.Context, url string) (*pgxpool.Pool, error) {
	return connect(ctx, url, postriderConnections, func(c *pgxpool.Config) {
		pgstore.Watchful(c, 0)
		c.ConnConfig.Tracer = statementCounter{}
	})
}

// newRelay configures a relay that polls PostgreSQL.
func newRelay(config poll.Config, o Options, sink *Sink) (*relay.Relay, error) {
	store, err := poll.New(config)
	if err != nil {
		return nil, err
	}
	return relayOn(store, o, sink)
}

// relayOn is newRelay for any store.
func relayOn(store relay.Store, o Options, sink *Sink) (*relay.Relay, error) {
	return relay.New(relay.Config{
		Store:  store,
		Routes: routesOf(o, sink),
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
}
