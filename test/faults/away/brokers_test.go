package away

import (
	"errors"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/pubsubserver"
)

// brokers start a broker with a queue, from which a message becomes a dead letter once it
// has spent a single delivery.
var brokers = map[string]func(t *testing.T, log *brokertest.Log) (outbox.Publisher, inbox.Consumer){
	"memory": func(_ *testing.T, log *brokertest.Log) (outbox.Publisher, inbox.Consumer) {
		b := membroker.New()
		return &membroker.Publisher{Broker: b, Queue: "orders"},
			&membroker.Consumer{Broker: b, Queue: "orders", Concurrency: 1, MaxReceives: 1, DeadLetters: "dead", Logger: log.Logger()}
	},
	"sqs": func(t *testing.T, log *brokertest.Log) (outbox.Publisher, inbox.Consumer) {
		r := awsrig.New(t)
		queue, _ := r.QueueWithDeadLetters(".fifo", 1)
		p, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: r.Queues, Queue: queue})
		if err != nil {
			t.Fatal(err)
		}
		return p, r.Consumer(sqsbroker.ConsumerConfig{Client: r.Queues, Queue: queue, VisibilityTimeout: 30 * time.Second, Logger: log.Logger()})
	},
	"pubsub": func(t *testing.T, log *brokertest.Log) (outbox.Publisher, inbox.Consumer) {
		server, err := pubsubserver.Start()
		if err != nil {
			t.Fatal(err)
		}
		client, err := pubsubserver.Client(server.Addr)
		if err := errors.Join(err, server.Topic(t.Context(), "orders", 10, "mail"), server.Topic(t.Context(), "mail.dead", 10, "dead")); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := errors.Join(client.Close(), server.Close()); err != nil {
				t.Error(err)
			}
		})
		p, errPublisher := pubsubbroker.NewPublisher(pubsubbroker.PublisherConfig{Client: client, Topic: "orders"})
		c, err := pubsubbroker.NewConsumer(pubsubbroker.ConsumerConfig{Client: client, Subscription: "mail", MaxDeliveries: 1, Logger: log.Logger()})
		if err := errors.Join(errPublisher, err); err != nil {
			t.Fatal(err)
		}
		return p, c
	},
	// Apache Kafka takes longer to start than the short outage lasts.
	"kafka": other([]string{"kfake", "kafka"}[testsize.PickWide(0, 1)], kafkabroker.OpenPublisher, kafkabroker.OpenConsumer, func(log *brokertest.Log) kafkabroker.ConsumerConfig {
		return kafkabroker.ConsumerConfig{MaxDeliveries: 1, Logger: log.Logger()}
	}),
	"nats": other("nats", natsbroker.OpenPublisher, natsbroker.OpenConsumer, func(log *brokertest.Log) natsbroker.ConsumerConfig {
		return natsbroker.ConsumerConfig{MaxDeliveries: 1, Logger: log.Logger()}
	}),
	"rabbitmq": other("rabbitmq", rabbitbroker.OpenPublisher, rabbitbroker.OpenConsumer, func(log *brokertest.Log) rabbitbroker.ConsumerConfig {
		return rabbitbroker.ConsumerConfig{MaxDeliveries: 1, DeadLetterKey: "orders.dead", Logger: log.Logger()}
	}),
	"redis": other("redis", redisbroker.OpenPublisher, redisbroker.OpenConsumer, func(log *brokertest.Log) redisbroker.ConsumerConfig {
		return redisbroker.ConsumerConfig{MaxDeliveries: 1, Logger: log.Logger()}
	}),
}

// other is one of package destinations.
func other[P outbox.Publisher, C inbox.Consumer, Config any](
	name string, publisher func(string) (P, func() error, error), consumer func(string, Config) (C, func() error, error), config func(*brokertest.Log) Config,
) func(*testing.T, *brokertest.Log) (outbox.Publisher, inbox.Consumer) {
	return func(t *testing.T, log *brokertest.Log) (outbox.Publisher, inbox.Consumer) {
		at, err := destinations.Start[name](t.Context())
		if err != nil {
			t.Fatal(err)
		}
		end := func(end func() error) {
			t.Cleanup(func() {
				if err := end(); err != nil {
					t.Error(err)
				}
			})
		}
		end(at.Close)
		p, endPublisher, err := publisher(at.To)
		if err != nil {
			t.Fatal(err)
		}
		end(endPublisher)
		c, endConsumer, err := consumer(at.From, config(log))
		if err != nil {
			t.Fatal(err)
		}
		end(endConsumer)
		return p, c
	}
}
