package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/bench/debezium"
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
	ways := []wayToKafka{
		{"bare loop", func() (time.Duration, error) { return selectAndProduce(ctx, b.admin, bare) }},
		{"postrider", func() (time.Duration, error) { return relayAll(ctx, b.admin, b.reader(), publisher, b.n) }},
	}
	if !b.wants(debeziumID) || kafkaServer() != "kafka" {
		return b.kafkaTable(ways)
	}
	broker, topic, _ := strings.Cut(strings.TrimPrefix(url, "kafka://"), "/")
	engine, err := debezium.Start(ctx, b.admin, broker, topic)
	if err != nil {
		return err
	}
	ways = append(ways, wayToKafka{debeziumName, func() (time.Duration, error) { return engine.Drain(ctx, b.n, contender.NewMessage(0).Payload) }})
	return errors.Join(b.kafkaTable(ways), engine.Close())
}

const debeziumID, debeziumName = "debezium", "Debezium's engine"

// wayToKafka is a contender of the section kafka.
type wayToKafka struct {
	name  string
	drain func() (time.Duration, error)
}

func (b *bench) kafkaTable(ways []wayToKafka) error {
	rates := make([]spread, len(ways))
	for round := range b.rounds + 1 {
		for _, at := range turn(len(ways), round) {
			took, err := ways[at].drain()
			if err != nil {
				return fmt.Errorf("%s: %w", ways[at].name, err)
			}
			rates[at] = append(rates[at], perSecond(b.n, took))
		}
	}
	t := &table{title: "From PostgreSQL to Kafka", header: []string{"contender", "first drain", "later drains", "× bare loop"},
		note: fmt.Sprintf("Messages per second to %s, for %d waiting messages. The bare loop selects %d rows, produces them with the same client and durability, and saves nothing. "+
			"Debezium reads a slot with 1000 messages a transaction, and its clock starts only at its first batch.", kafkaServer(), b.n, brokerBatch)}
	for i, w := range ways {
		t.add(w.name, short(rates[i][0]), rates[i][1:].rate(), rates[i][1:].over(rates[0][1:]).span(2))
	}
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
