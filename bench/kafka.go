package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// kafkaSchema has the messages of the section kafka.
const kafkaSchema = pgstore.Schema("to_kafka")

// kafkaSection measures the whole way from PostgreSQL to Kafka.
func (b *bench) kafkaSection(ctx context.Context) (err error) {
	servers, err := buildServers(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, servers.remove()) }()
	url, stop, err := servers.start(ctx, kafkaServer())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	bare, closeBare, err := bareKafka(ctx, url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeBare()) }()
	publisher, closePublisher, err := kafkabroker.OpenPublisher(url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closePublisher()) }()
	if err := b.fillForKafka(ctx); err != nil {
		return err
	}
	var rates [2]spread
	var ratio spread
	for round := range b.rounds + 1 {
		var took [2]time.Duration
		for _, at := range turn(2, round) {
			if at == 0 {
				took[at], err = selectAndProduce(ctx, b.admin, bare)
			} else {
				took[at], err = relayAll(ctx, b.admin, fmt.Sprint("round", round), publisher, b.n)
			}
			if err != nil {
				return err
			}
		}
		if round > 0 { // the first one warms Kafka up
			rates[0], rates[1] = append(rates[0], float64(b.n)/took[0].Seconds()), append(rates[1], float64(b.n)/took[1].Seconds())
			ratio = append(ratio, took[0].Seconds()/took[1].Seconds())
		}
	}
	t := &table{title: "From PostgreSQL to Kafka", header: []string{"broker", "bare loop", "relay", "ratio"},
		note: fmt.Sprintf("Messages per second, for %d waiting messages. The bare loop selects %d rows, produces them with the same client and durability, and saves nothing.", b.n, brokerBatch)}
	t.add(kafkaServer(), rates[0].rate(), rates[1].rate(), ratio.span(2))
	return b.write(t)
}

func (b *bench) fillForKafka(ctx context.Context) error {
	_, err := pgstore.Migrate(ctx, b.admin, pgstore.Options{Schema: kafkaSchema})
	if err == nil {
		_, err = b.admin.Exec(ctx, `SELECT count(`+kafkaSchema.Table("enqueue")+`('orders', $1, 'key-' || n % 10000, 'order.created')) FROM generate_series(1, $2::int) AS n`,
			contender.NewMessage(0).Payload, b.n)
	}
	if err == nil {
		_, err = b.admin.Exec(ctx, `VACUUM ANALYZE`)
	}
	return err
}

func selectAndProduce(ctx context.Context, db *pgxpool.Pool, produce func(context.Context, []outbox.Message) error) (time.Duration, error) {
	begun := time.Now()
	var page []outbox.Message
	for shard := range pgstore.DefaultShards {
		query := kafkaSchema.LogSQL(`SELECT seq, id, topic, key, type, content_type, payload FROM {log} WHERE seq > $1 ORDER BY seq LIMIT $2`, shard)
		for seq, more := int64(0), true; more; more = len(page) == brokerBatch {
			var m outbox.Message
			page = page[:0]
			rows, _ := db.Query(ctx, query, seq, brokerBatch)
			_, err := pgx.ForEachRow(rows, []any{&seq, (*[16]byte)(&m.ID), &m.Topic, &m.Key, &m.Type, &m.ContentType, &m.Payload}, func() error {
				page = append(page, m)
				return nil
			})
			if err = errors.Join(err, produce(ctx, page)); err != nil {
				return 0, err
			}
		}
	}
	return time.Since(begun), nil
}

// relayAll returns how long a new route takes from its start until n messages are acknowledged.
func relayAll(ctx context.Context, db *pgxpool.Pool, route string, to outbox.Publisher, n int) (took time.Duration, err error) {
	// Otherwise the relay first counts the messages that the last round's route has sent.
	if _, err := db.Exec(ctx, `DELETE FROM `+kafkaSchema.Table("cursor")); err != nil {
		return 0, err
	}
	running, stop := context.WithTimeout(ctx, 5*time.Minute)
	defer stop()
	begun := time.Now()
	counted := &countdown{Publisher: to, done: func() { took = time.Since(begun); stop() }}
	counted.left.Store(int64(n))
	r, err := pgrelay.New(db, kafkaSchema, relay.Config{Routes: []relay.Route{{Name: route, Topics: []string{"**"}, Publisher: counted}}, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = r.Run(running)
	}
	if left := counted.left.Load(); err == nil && left > 0 {
		err = fmt.Errorf("the relay has not sent %d messages", left)
	}
	return took, err
}

// countdown calls done after a number of acknowledgements.
type countdown struct {
	outbox.Publisher
	left atomic.Int64
	done func()
}

func (c *countdown) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := c.Publisher.Publish(ctx, msgs)
	for _, result := range results {
		if result.Err == nil && c.left.Add(-1) == 0 {
			c.done()
		}
	}
	return results
}
