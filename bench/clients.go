package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
)

// measuredBroker is one with its client library, as a publisher uses it and bare.
type measuredBroker struct {
	name, remark string
	// start is nil for brokers that the servers' program runs.
	start     func(ctx context.Context) (url string, stop func() error, err error)
	publisher func(url string) (outbox.Publisher, func() error, error)
	bare      func(ctx context.Context, url string) (publish func(context.Context, []outbox.Message) error, end func() error, err error)
}

var measuredBrokers = []measuredBroker{
	{"kafka", "Apache Kafka, one node; all in-sync replicas, idempotent", nil, opened(kafkabroker.OpenPublisher), bareKafka},
	{"nats", "JetStream, a stream in files", nil, opened(natsbroker.OpenPublisher), bareNATS},
	{"rabbitmq", "a quorum queue; persistent, confirmed", nil, opened(rabbitbroker.OpenPublisher), bareRabbit},
	{"redis", "appendfsync always", nil, opened(redisbroker.OpenPublisher), bareRedis},
	{"sqs", "the emulator, in memory; requests of 10, 4 at a time", startSQS, openSQS, bareSQS},
	{"eventbridge", "the emulator, a bus without rules; requests of 10, 4 at a time", startEventBridge, openEventBridge, bareEventBridge},
	{"pubsub", "the client library's fake, in the same process; with ordering keys", startPubSub, openPubSub, barePubSub},
	{"webhook", "a receiver in the same process, without TLS; signed, 16 requests at a time", startWebhook, openWebhook, bareWebhook},
}

// opened has a constructor return the interface.
func opened[P outbox.Publisher](open func(string) (P, func() error, error)) func(string) (outbox.Publisher, func() error, error) {
	return func(url string) (outbox.Publisher, func() error, error) { return open(url) }
}

func bareKafka(_ context.Context, address string) (func(context.Context, []outbox.Message) error, func() error, error) {
	seeds, topic, _ := strings.Cut(strings.TrimPrefix(address, "kafka://"), "/")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(seeds, ",")...), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return nil, nil, err
	}
	publish := func(ctx context.Context, msgs []outbox.Message) error {
		records := make([]*kgo.Record, len(msgs))
		for i, m := range msgs {
			records[i] = &kgo.Record{Topic: topic, Key: []byte(m.Key), Value: m.Payload, Headers: []kgo.RecordHeader{
				{Key: "postrider-id", Value: []byte(m.ID.String())}, {Key: "postrider-topic", Value: []byte(m.Topic)},
				{Key: "EventType", Value: []byte(m.Type)}, {Key: "content-type", Value: []byte(m.ContentType)},
			}}
		}
		return client.ProduceSync(ctx, records...).FirstErr()
	}
	return publish, func() error { client.Close(); return nil }, nil
}

func bareNATS(_ context.Context, address string) (func(context.Context, []outbox.Message) error, func() error, error) {
	at := strings.LastIndexByte(address, '/')
	server, subject := address[:at], address[at+1:]
	conn, err := nats.Connect(server)
	if err != nil {
		return nil, nil, err
	}
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(brokerBatch))
	if err != nil {
		return nil, nil, err
	}
	publish := func(ctx context.Context, msgs []outbox.Message) error {
		acks := make([]jetstream.PubAckFuture, len(msgs))
		for i, m := range msgs {
			var err error
			if acks[i], err = js.PublishMsgAsync(&nats.Msg{Subject: subject, Data: m.Payload, Header: nats.Header{
				"postrider-id": {m.ID.String()}, "postrider-topic": {m.Topic}, "postrider-key": {m.Key}, "EventType": {m.Type},
				"content-type": {m.ContentType}, jetstream.MsgIDHeader: {fmt.Sprint(m.ID, "-", m.Replay)},
			}}); err != nil {
				return err
			}
		}
		for _, ack := range acks {
			select {
			case <-ack.Ok():
			case err := <-ack.Err():
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	}
	return publish, func() error { conn.Close(); return nil }, nil
}

func bareRabbit(_ context.Context, address string) (func(context.Context, []outbox.Message) error, func() error, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, nil, err
	}
	queue := u.Query().Get("routing_key")
	u.RawQuery = ""
	conn, err := amqp.Dial(u.String())
	if err != nil {
		return nil, nil, err
	}
	channel, err := conn.Channel()
	if err == nil {
		err = channel.Confirm(false)
	}
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	publish := func(ctx context.Context, msgs []outbox.Message) error {
		confirms := make([]*amqp.DeferredConfirmation, len(msgs))
		for i, m := range msgs {
			var err error
			if confirms[i], err = channel.PublishWithDeferredConfirmWithContext(ctx, "", queue, true, false, amqp.Publishing{
				DeliveryMode: amqp.Persistent, MessageId: m.ID.String(), Type: m.Type, ContentType: m.ContentType, Body: m.Payload,
				Headers: amqp.Table{"postrider-topic": m.Topic, "postrider-key": m.Key, "EventType": m.Type},
			}); err != nil {
				return err
			}
		}
		for _, confirm := range confirms {
			if taken, err := confirm.WaitContext(ctx); err != nil || !taken {
				return fmt.Errorf("not confirmed: %w", err)
			}
		}
		return nil
	}
	return publish, conn.Close, nil
}

func bareRedis(_ context.Context, address string) (func(context.Context, []outbox.Message) error, func() error, error) {
	server, query, _ := strings.Cut(address, "?")
	options, err := redis.ParseURL(server)
	if err != nil {
		return nil, nil, err
	}
	client, stream := redis.NewClient(options), strings.TrimPrefix(query, "stream=")
	publish := func(ctx context.Context, msgs []outbox.Message) error {
		pipe := client.Pipeline()
		for _, m := range msgs {
			pipe.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []any{
				"postrider-id", m.ID.String(), "postrider-topic", m.Topic, "postrider-key", m.Key, "EventType", m.Type,
				"content-type", m.ContentType, "payload", m.Payload,
			}})
		}
		_, err := pipe.Exec(ctx)
		return err
	}
	return publish, client.Close, nil
}
