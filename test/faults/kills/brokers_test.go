package kills

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/httpinbox"
)

// broker is one of package destinations.
type broker struct {
	// open makes a consumer, in the process that is killed, and returns how to close it.
	open func(from string) (inbox.Consumer, func() error, error)
	// inHand returns what a consumer had in hand that was killed, and perhaps some of what
	// it was done with, for brokers that hand it out behind what came later. nil: the broker
	// keeps it in its place.
	inHand func(ctx context.Context, from string) ([]uuid.UUID, error)
	// unordered means that the broker keeps no order.
	unordered bool
	// dead returns the ids of the dead letters. nil: the test sends no message that becomes one,
	// and none that is too large.
	dead func(ctx context.Context, from string) ([]string, error)
	// copies describes for each id what the broker has of the message. It may be nil.
	copies func(ctx context.Context, from string) (map[string][]string, error)
}

// brokers are those that the test runs on.
var brokers = map[string]broker{
	"eventbridge":   {open: openQueue(true), unordered: true},
	"kafka":         {open: openKafka, dead: deadInKafka, copies: copiesInKafka},
	"kafka, fenced": {open: openKafka, dead: deadInKafka, copies: copiesInKafka},
	"nats":          {open: openNATS, inHand: pendingInNATS},
	"pubsub":        {open: openPubSub},
	"rabbitmq":      {open: openRabbit},
	"redis":         {open: openRedis, inHand: pendingInRedis},
	"sns":           {open: openQueue(false)},
	"webhook":       {open: openWebhook},
}

// openKafka: a member with a name of its own takes its partitions back as soon as it is
// there again.
func openKafka(from string) (inbox.Consumer, func() error, error) {
	return kafkabroker.OpenConsumer(from, kafkabroker.ConsumerConfig{Client: []kgo.Opt{kgo.InstanceID("consumer")}})
}

// splitKafka splits a consumer's URL.
func splitKafka(from string) (cluster, topic string) {
	at := strings.LastIndexByte(from, '/')
	topic, _, _ = strings.Cut(from[at+1:], "?")
	return from[:at], topic
}

func idOf(r *kgo.Record) string {
	for _, h := range r.Headers {
		if h.Key == "postrider-id" {
			return string(h.Value)
		}
	}
	return ""
}

// deadInKafka waits until there is one.
func deadInKafka(ctx context.Context, from string) (ids []string, err error) {
	cluster, topic := splitKafka(from)
	client, err := kafkabroker.OpenClient(cluster, kgo.ConsumeTopics(topic+".dlq"))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	fetches := client.PollFetches(ctx)
	fetches.EachRecord(func(r *kgo.Record) { ids = append(ids, idOf(r)) })
	return ids, fetches.Err()
}

func openNATS(from string) (inbox.Consumer, func() error, error) {
	return natsbroker.OpenConsumer(from, natsbroker.ConsumerConfig{ClaimTimeout: time.Second})
}

// pendingInNATS: the server does not tell which messages are not acknowledged, but between
// which two they are.
func pendingInNATS(ctx context.Context, from string) (ids []uuid.UUID, err error) {
	server, _, _ := strings.Cut(from, "?")
	conn, err := nats.Connect(server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, "orders")
	if err != nil {
		return nil, err
	}
	consumer, err := stream.Consumer(ctx, "shop")
	if errors.Is(err, jetstream.ErrConsumerNotFound) { // killed before it made it
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	info := consumer.CachedInfo()
	for info.NumWaiting > 0 { // what the dead one asked for may be sent to it until then
		if info, err = consumer.Info(ctx); err != nil {
			return nil, err
		}
	}
	for at := info.AckFloor.Stream + 1; at <= info.Delivered.Stream; at++ {
		message, err := stream.GetMsg(ctx, at)
		if err != nil {
			return nil, err
		}
		id, err := uuid.Parse(message.Header.Get("postrider-id"))
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func openRabbit(from string) (inbox.Consumer, func() error, error) {
	return rabbitbroker.OpenConsumer(from, rabbitbroker.ConsumerConfig{})
}

// openRedis: Redis counts what was in hand when a consumer was killed as failed.
func openRedis(from string) (inbox.Consumer, func() error, error) {
	return redisbroker.OpenConsumer(from, redisbroker.ConsumerConfig{ClaimTimeout: time.Second, MaxDeliveries: 1000})
}

func pendingInRedis(ctx context.Context, from string) (ids []uuid.UUID, err error) {
	server, _, _ := strings.Cut(from, "?")
	options, err := redis.ParseURL(server)
	if err != nil {
		return nil, err
	}
	client := redis.NewClient(options)
	defer client.Close()
	// What the consumer had asked for may be handed to it until Redis knows that it is gone.
	for reads := true; reads; {
		list, err := client.ClientList(ctx).Result()
		if err != nil {
			return nil, err
		}
		reads = strings.Contains(list, " cmd=xreadgroup ")
	}
	pending, err := client.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: "orders", Group: "shop", Start: "-", End: "+", Count: 100_000}).Result()
	if err != nil {
		return nil, err
	}
	for _, p := range pending {
		entries, err := client.XRange(ctx, "orders", p.ID, p.ID).Result()
		if err != nil || len(entries) != 1 {
			return nil, fmt.Errorf("entry %s: %d found, %w", p.ID, len(entries), err)
		}
		id, err := uuid.Parse(fmt.Sprint(entries[0].Values["postrider-id"]))
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// openWebhook serves the path of the orders. All others are gone.
func openWebhook(from string) (inbox.Consumer, func() error, error) {
	address, keys, _ := strings.Cut(from, "#")
	receiver, err := httpinbox.New(httpinbox.Config{SecretFile: keys})
	if err != nil {
		return nil, nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, err
	}
	paths := http.NewServeMux()
	paths.Handle("/orders", receiver)
	paths.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	server := &http.Server{Handler: paths}
	go func() { _ = server.Serve(listener) }() // until it is closed
	return receiver, server.Close, nil
}

func openPubSub(from string) (inbox.Consumer, func() error, error) {
	return pubsubbroker.OpenConsumer(from, pubsubbroker.ConsumerConfig{ClaimTimeout: time.Second})
}

// openQueue reads the SQS queue behind a topic of SNS, or behind a bus of EventBridge.
func openQueue(events bool) func(string) (inbox.Consumer, func() error, error) {
	return func(queue string) (inbox.Consumer, func() error, error) {
		client := sqs.NewFromConfig(awsemulator.Config(os.Getenv("AWS_ENDPOINT_URL")))
		c, err := sqsbroker.NewConsumer(sqsbroker.ConsumerConfig{Client: client, Queue: queue, EventBridge: events, WaitTime: time.Second, VisibilityTimeout: 2 * time.Second})
		return c, func() error { return nil }, err
	}
}
