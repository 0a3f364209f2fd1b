package redisbroker_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
)

func wants(t *testing.T, err error, texts ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("accepted")
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q is not in: %v", text, err)
		}
	}
}

// nobody is a client of a server that there is not.
func nobody(t *testing.T) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1", ReadTimeout: 3 * time.Second})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestPublisherConfig(t *testing.T) {
	_, err := redisbroker.NewPublisher(redisbroker.PublisherConfig{Stream: "{table}", MaxLen: -1, WaitReplicas: -2})
	wants(t, err, "a client is required", "{table}", "-1", "-2")
	client := nobody(t)
	for _, c := range []struct {
		text string // in the error; none: it is taken
		cfg  redisbroker.PublisherConfig
	}{
		{"", redisbroker.PublisherConfig{Stream: "orders", MustExist: true}},
		{"", redisbroker.PublisherConfig{Stream: "eu:{topic}:{type}/{key} é", MaxLen: 1}},
		{"", redisbroker.PublisherConfig{Stream: "orders", MaxAge: time.Hour, WaitReplicas: 1, WaitTimeout: 2 * time.Second}},
		{"a stream is required", redisbroker.PublisherConfig{}},
		{"one of them", redisbroker.PublisherConfig{Stream: "orders", MaxLen: 1, MaxAge: 1}},
		{"also give their number", redisbroker.PublisherConfig{Stream: "orders", WaitTimeout: 1}},
		{"shorter than 1ms", redisbroker.PublisherConfig{Stream: "orders", WaitReplicas: 1, WaitTimeout: time.Microsecond}},
		{"must be longer", redisbroker.PublisherConfig{Stream: "orders", WaitReplicas: 1, WaitTimeout: 3 * time.Second}},
	} {
		c.cfg.Client = client
		if _, err := redisbroker.NewPublisher(c.cfg); c.text != "" {
			wants(t, err, c.text)
		} else if err != nil {
			t.Errorf("%+v: %v", c.cfg, err)
		}
	}
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:1"}})
	defer cluster.Close()
	_, err = redisbroker.NewPublisher(redisbroker.PublisherConfig{Client: cluster, Stream: "orders", WaitReplicas: 1})
	wants(t, err, "one server")
}

func TestConsumerConfig(t *testing.T) {
	_, err := redisbroker.NewConsumer(redisbroker.ConsumerConfig{
		Handlers: -1, Prefetch: -3, MaxDeliveries: -4, WaitTime: time.Microsecond, ClaimTimeout: time.Millisecond,
		RetryInitial: time.Hour, RetryMax: time.Minute, ForgetConsumers: time.Millisecond,
	})
	wants(t, err, "a client is required", "a stream is required (in a URL: ?stream=NAME)", "a consumer group is required (in a URL: &group=NAME)", "handlers: -1", "prefetch: -3", "max deliveries: -4", "wait time: 1µs", "claim timeout: 1ms", "retry initial: 1h", "forget consumers: 1ms")
	client := nobody(t)
	_, err = redisbroker.NewConsumer(redisbroker.ConsumerConfig{Client: client, Stream: "orders", Group: "mail", DeadLetters: "orders"})
	wants(t, err, `"orders" is the consumed stream itself`)
	for _, cfg := range []redisbroker.ConsumerConfig{{}, {WaitTime: 3 * time.Hour}, {ForgetConsumers: -1}, {RetryMax: 10 * time.Millisecond}} {
		cfg.Client, cfg.Stream, cfg.Group = client, "orders", "mail"
		if _, err := redisbroker.NewConsumer(cfg); err != nil {
			t.Error(err)
		}
	}
}

// What is wrong with every broker's URL is tested where it is read.
func TestURLs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ url, text string }{
		{"redis://localhost?stream=orders", ""},
		{"redis://localhost:1234/3?stream=orders.{type}&maxlen=1000", ""},
		{"redis://relay:s3cret@[::1]:6379/0?stream={topic}&maxage=72h&must_exist=true", ""},
		{"redis://:s3cret@localhost?stream=orders&wait_replicas=1&wait_timeout=500ms", ""},
		{"rediss://relay@localhost?stream=orders&password_file=" + file + "&server_name=redis.example", ""},
		{"http://localhost?stream=orders", "redis:// or rediss://"},
		{"redis://localhost", "a stream is required (in a URL: ?stream=NAME)"},
		{"redis://relay:s3cret@localhost,b?stream=orders", "several hosts"},
		{"redis://localhost/orders?stream=orders", "?stream=name"},
		{"redis://localhost?stream=orders&max_len=3", `"max_len" is not known: there are stream, maxlen`},
		{"redis://localhost?stream=orders&group=mail", `"group" is not known`},
		{"redis://localhost?stream=orders&maxlen=many", "maxlen=many is not a number"},
		{"redis://localhost?stream=orders&maxlen=0", "maxlen=0"},
		{"redis://localhost?stream=orders&maxage=3", "maxage=3 is not a time"},
		{"redis://localhost?stream=orders&must_exist=perhaps", "must_exist=perhaps"},
		{"redis://localhost?stream=orders&wait_replicas=-1", "wait_replicas=-1"},
		{"redis://localhost?stream=orders&ca_file=x", "ca_file=x needs rediss://"},
		{"redis://relay@localhost?stream=orders", "a user and no password"},
		{"redis://relay:s3cret@localhost?stream=orders&password_file=" + file, "both a password and"},
		{"redis://relay:@localhost?stream=orders", "a user and an empty password"},
		{"redis://default:@localhost?stream=orders", ""},
		{"redis://:@localhost?stream=orders", ""},
	} {
		_, end, err := redisbroker.OpenPublisher(c.url)
		if c.text == "" {
			if err != nil {
				t.Errorf("%s: %v", c.url, err)
			} else if err := end(); err != nil {
				t.Error(err)
			}
			continue
		}
		if wants(t, err, c.text); strings.Contains(err.Error(), "s3cr") {
			t.Errorf("the password is in: %v", err)
		}
	}
}

func TestConsumerURLs(t *testing.T) {
	for url, cfg := range map[string]redisbroker.ConsumerConfig{
		"redis://localhost?stream=orders&group=mail&dead_letters=lost": {},
		"redis://localhost?stream=orders":                              {Stream: "orders", Group: "mail"},
	} {
		_, end, err := redisbroker.OpenConsumer(url, cfg)
		if err != nil {
			t.Fatal(err)
		}
		_ = end()
	}
	_, _, err := redisbroker.OpenConsumer("redis://localhost?stream=orders&group=mail", redisbroker.ConsumerConfig{Stream: "bills", Group: "post", Client: nobody(t)})
	wants(t, err, `stream=orders is not the "bills"`, `group=mail is not the "post"`, "client: give either a URL or a client")
	_, _, err = redisbroker.OpenConsumer("redis://localhost?stream=orders&maxlen=3", redisbroker.ConsumerConfig{Group: "mail"})
	wants(t, err, `"maxlen" is not known`)
	_, _, err = redisbroker.OpenConsumer("redis://localhost?stream=orders", redisbroker.ConsumerConfig{})
	wants(t, err, "group is required")
}

func ExampleNewPublisher() {
	client := redis.NewClient(&redis.Options{Addr: "localhost:6379", MaxRetries: -1})
	publisher, err := redisbroker.NewPublisher(redisbroker.PublisherConfig{Client: client, Stream: "orders", MaxLen: 1_000_000})
	if err != nil {
		panic(err)
	}
	for _, result := range publisher.Publish(context.Background(), []outbox.Message{{Topic: "orders", Payload: []byte(`{"orderId":"1"}`)}}) {
		fmt.Println(result.BrokerID, result.Err)
	}
}

func ExampleNewConsumer() {
	ctx := context.Background() // ends when the consumer is to stop
	client := redis.NewClient(&redis.Options{Addr: "localhost:6379"})
	consumer, err := redisbroker.NewConsumer(redisbroker.ConsumerConfig{Client: client, Stream: "orders", Group: "mail"})
	if err != nil {
		panic(err)
	}
	err = consumer.Consume(ctx, func(_ context.Context, m outbox.Message) error {
		fmt.Printf("%s %s\n", m.Type, m.Payload)
		return nil // only now the message is acknowledged
	})
	fmt.Println(err)
}
