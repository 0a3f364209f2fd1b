package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	manyKeysSchema = pgstore.Schema("many_keys")
	oneKeySchema   = pgstore.Schema("one_key")
	// singlyPart is the part of the backlog that is sent without runs, since that is slow.
	singlyPart = 500
)

// busyKeySection compares a backlog of one key with one of many keys.
func (b *bench) busyKeySection(ctx context.Context) (err error) {
	servers, err := buildServers(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, servers.remove()) }()
	if err := errors.Join(b.fillSchema(ctx, manyKeysSchema, manyKeys), b.fillSchema(ctx, oneKeySchema, 1)); err != nil {
		return err
	}
	t := &table{title: "A busy key", header: []string{"broker", "answers late by", "contender", "messages/s", "× 10,000 keys"},
		note: fmt.Sprintf("A backlog of %d messages. The first round is not counted. Without runs, only 1/%d of it is sent. Redis has appendfsync always.", b.n, singlyPart)}
	for _, broker := range []string{"redis", kafkaServer()} {
		for _, late := range []int{0, 2} {
			if broker == "kfake" && late > 0 {
				continue // it tells its clients an address without the delay
			}
			if err := b.measureBusyKey(ctx, servers, broker, late, t); err != nil {
				return fmt.Errorf("%s: %w", broker, err)
			}
		}
	}
	return b.write(t)
}

func (b *bench) measureBusyKey(ctx context.Context, servers servers, broker string, late int, t *table) (err error) {
	url, stop, err := servers.start(ctx, fmt.Sprint("-late=", late), broker)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	open := opened(kafkabroker.OpenPublisher)
	if broker == "redis" {
		open, url = opened(redisbroker.OpenPublisher), url+"&maxlen=10000"
	}
	publisher, closePublisher, err := open(url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closePublisher()) }()
	ours := func(name string, schema pgstore.Schema, to outbox.Publisher, n int) way {
		return way{name, n, func() (time.Duration, error) { return relayAll(ctx, b.admin, schema, b.reader(), to, n) }}
	}
	ways := []way{
		ours("10,000 keys", manyKeysSchema, publisher, b.n),
		ours("one key", oneKeySchema, publisher, b.n),
		ours("one key, without runs", oneKeySchema, struct{ outbox.Publisher }{publisher}, max(b.n/singlyPart, 1)),
	}
	if broker == "kafka" && b.wants(debeziumID) {
		theirs, end, startErr := b.debeziumWay(ctx, url, 1)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, end()) }()
		theirs.name = "one key, " + theirs.name
		ways = append(ways, theirs)
	}
	rates, err := b.measureWays(ways)
	if err != nil {
		return err
	}
	for i, w := range ways {
		t.add(broker, fmt.Sprint(late, " ms"), w.name, rates[i][1:].rate(), rates[i][1:].over(rates[0][1:]).span(3))
	}
	return nil
}
