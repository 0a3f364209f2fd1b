package main

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/bench/debezium"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	manyKeys = 10_000

	debeziumID, debeziumName = "debezium", "Debezium's engine"
)

// way is a contender that takes a backlog from PostgreSQL to a real broker.
type way struct {
	name     string
	messages int
	drain    func() (time.Duration, error)
}

// measureWays returns the rates of each way. It adds a first round, in which everything is cold.
func (b *bench) measureWays(ways []way) ([]spread, error) {
	rates := make([]spread, len(ways))
	for round := range b.rounds + 1 {
		for _, at := range turn(len(ways), round) {
			took, err := ways[at].drain()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", ways[at].name, err)
			}
			rates[at] = append(rates[at], perSecond(ways[at].messages, took))
		}
	}
	return rates, nil
}

func (b *bench) debeziumWay(ctx context.Context, url string, keys int) (w way, end func() error, err error) {
	broker, topic, _ := strings.Cut(strings.TrimPrefix(url, "kafka://"), "/")
	if err := debezium.Setup(ctx, b.admin); err != nil {
		return w, nil, err
	}
	engine, err := debezium.Start(ctx, b.admin, broker, topic)
	if err != nil {
		return w, nil, err
	}
	drain := func() (time.Duration, error) { return engine.Drain(ctx, b.n, keys, contender.NewMessage(0).Payload) }
	return way{debeziumName, b.n, drain}, engine.Close, nil
}

func (b *bench) fillSchema(ctx context.Context, schema pgstore.Schema, keys int) error {
	_, err := pgstore.Migrate(ctx, b.admin, pgstore.Options{Schema: schema})
	if err == nil {
		_, err = b.admin.Exec(ctx, `SELECT count(`+schema.Table("enqueue")+`('orders', $1::bytea, 'key-' || n % $3::int, 'order.created')) FROM generate_series(1, $2::int) AS n`,
			contender.NewMessage(0).Payload, b.n, keys)
	}
	if err == nil {
		_, err = b.admin.Exec(ctx, `VACUUM ANALYZE`)
	}
	return err
}

// relayAll returns how long a new route takes from its start until n messages are acknowledged.
func relayAll(ctx context.Context, db *pgxpool.Pool, schema pgstore.Schema, route string, to outbox.Publisher, n int) (took time.Duration, err error) {
	// Otherwise the relay first counts the messages that the last round's route has sent.
	if _, err := db.Exec(ctx, `DELETE FROM `+schema.Table("cursor")); err != nil {
		return 0, err
	}
	running, stop := context.WithTimeout(ctx, 5*time.Minute)
	defer stop()
	begun := time.Now()
	var sent atomic.Int64
	counted := wrap.Publisher(to, func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
		results := next.Publish(ctx, msgs)
		for _, result := range results {
			if result.Err == nil && sent.Add(1) == int64(n) {
				took = time.Since(begun)
				stop()
			}
		}
		return results
	})
	r, err := pgrelay.New(db, schema, relay.Config{Routes: []relay.Route{{Name: route, Topics: []string{"**"}, Publisher: counted}}, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = r.Run(running)
	}
	if err == nil && sent.Load() < int64(n) {
		err = fmt.Errorf("the relay has sent only %d of %d messages", sent.Load(), n)
	}
	return took, err
}
