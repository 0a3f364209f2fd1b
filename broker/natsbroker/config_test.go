package natsbroker_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/postrider/postrider/broker/natsbroker"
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

var nobody = natsbroker.Server{URLs: "nats://127.0.0.1:1"}

func TestPublisherConfig(t *testing.T) {
	_, err := natsbroker.NewPublisher(natsbroker.PublisherConfig{Subject: "{table}", Stream: "a.b", Window: -3, AckTimeout: -time.Second})
	wants(t, err, "a server is required", "{table}", `"a.b"`, "-3", "-1s")
	for subject, text := range map[string]string{
		"orders": "", "eu.{topic}.{type}.é": "", "$x/{key}": "",
		"": "a subject is required", "orders.*": "* or >", "orders.>": "* or >", "a b": "space", "a..b": "empty part", ".a": "empty part", "a.": "empty part",
		strings.Repeat("x", 4000): "4000 bytes",
	} {
		if _, err := natsbroker.NewPublisher(natsbroker.PublisherConfig{Server: nobody, Subject: subject}); text != "" {
			wants(t, err, text)
		} else if err != nil {
			t.Errorf("%s: %v", subject, err)
		}
	}
}

func TestConsumerConfig(t *testing.T) {
	_, err := natsbroker.NewConsumer(natsbroker.ConsumerConfig{
		Handlers: -1, Prefetch: -3, MaxDeliveries: -4, WaitTime: time.Microsecond, ClaimTimeout: time.Millisecond,
		RetryInitial: time.Hour, RetryMax: time.Minute, DeadLetters: "dead.*",
	})
	wants(t, err, "a server is required", "a stream is required (in a URL: stream=NAME)", "a group is required (in a URL: group=NAME)", "handlers: -1", "prefetch: -3", "max deliveries: -4", "wait time: 1µs", "claim timeout: 1ms", "retry initial: 1h", "dead letters: subject")
	for _, cfg := range []natsbroker.ConsumerConfig{{}, {WaitTime: 3 * time.Hour}, {RetryMax: 10 * time.Millisecond}, {Subject: "orders.*.>"}} {
		cfg.Server, cfg.Stream, cfg.Group = nobody, "ORDERS", "mail"
		if _, err := natsbroker.NewConsumer(cfg); err != nil {
			t.Error(err)
		}
	}
}

func TestURLs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ url, text string }{
		{"nats://localhost/orders", ""},
		{"nats://localhost,[::1]:4223/orders.{type}?stream=ORDERS", ""},
		{"nats://relay:s3cret@localhost:4222/{topic}", ""},
		{"nats://:s3cret@localhost/orders", ""}, // a token
		{"nats://localhost/orders?password_file=" + file, ""},
		{"tls://relay@localhost/orders?password_file=" + file + "&server_name=nats.example", ""},
		{"nats://localhost/orders?creds_file=" + file, ""},
		{"http://localhost/orders", "nats://"},
		{"nats:///orders", "no host"},
		{"nats://localhost", "a subject is required (in a URL: nats://HOST/SUBJECT)"},
		{"nats://localhost/orders/new", "more than one part"},
		{"nats://localhost/orders.*", "* or >"},
		{"nats://localhost/orders?subject=x", `"subject" is not known: there are stream`},
		{"nats://localhost/orders?group=mail", `"group" is not known`},
		{"nats://localhost/orders?ca_file=x", "ca_file=x needs tls://"},
		{"nats://localhost/orders?password_file=/nowhere", "password_file cannot be read: open /nowhere"},
		{"nats://localhost/orders?creds_file=/nowhere", "creds_file: open /nowhere"},
		{"nats://localhost/orders?creds_file=/dev/zero", "creds_file: is larger than 1MiB"},
		{"nats://localhost/orders?nkey_file=/nowhere", "nkey_file: open /nowhere"},
		{"nats://localhost/orders?nkey_file=" + file, "nkey_file: "},
		{"nats://localhost/orders?nkey_file=x&creds_file=x", "several ways to log in"},
		{"nats://s3cret@localhost/orders?creds_file=" + file, "several ways to log in"},
		{"nats://relay:s3cret@localhost/orders?password_file=" + file, "both a password and"},
		{"nats://s3cret@localhost/orders", "nats://:TOKEN@host"},
		{"nats://relay:s3cr/et@localhost/orders", "cannot be read"},
	} {
		_, end, err := natsbroker.OpenPublisher(c.url)
		if c.text == "" {
			if err != nil {
				t.Errorf("%s: %v", c.url, err)
			} else if err := end(); err != nil {
				t.Error(err)
			}
			continue
		}
		if err == nil {
			t.Errorf("%s was accepted", c.url)
		} else if !strings.Contains(err.Error(), c.text) || strings.Contains(err.Error(), "s3cr") {
			t.Errorf("%s: want %q, and no password: %v", c.url, c.text, err)
		}
	}
}

func TestConsumerURLs(t *testing.T) {
	if _, _, err := natsbroker.OpenConsumer("nats://localhost/orders.*?stream=ORDERS&group=mail&dead_letters=lost", natsbroker.ConsumerConfig{}); err != nil {
		t.Error(err)
	}
	if _, _, err := natsbroker.OpenConsumer("nats://localhost", natsbroker.ConsumerConfig{Stream: "ORDERS", Group: "mail"}); err != nil {
		t.Error(err)
	}
	_, _, err := natsbroker.OpenConsumer("nats://localhost/orders?stream=ORDERS&group=mail", natsbroker.ConsumerConfig{Stream: "BILLS", Group: "print", Subject: "bills"})
	wants(t, err, "stream=ORDERS", "group=mail", `subject "orders"`)
	_, _, err = natsbroker.OpenConsumer("nats://localhost?stream=ORDERS", natsbroker.ConsumerConfig{})
	wants(t, err, "group is required")
	secure := natsbroker.Server{Options: []nats.Option{nats.Secure()}}
	_, _, err = natsbroker.OpenConsumer("nats://localhost?stream=ORDERS&group=mail", natsbroker.ConsumerConfig{Server: secure})
	wants(t, err, "either a URL or a server")
}

func ExampleNewPublisher() {
	publisher, err := natsbroker.NewPublisher(natsbroker.PublisherConfig{
		Server:  natsbroker.Server{URLs: "nats://localhost:4222", Options: []nats.Option{nats.UserCredentials("relay.creds")}},
		Subject: "orders.{type}",
	})
	if err != nil {
		panic(err)
	}
	defer publisher.Close()
	for _, result := range publisher.Publish(context.Background(), []outbox.Message{{Topic: "orders", Type: "new", Payload: []byte(`{"orderId":"1"}`)}}) {
		fmt.Println(result.BrokerID, result.Err)
	}
}

func ExampleNewConsumer() {
	ctx := context.Background() // ends when the consumer is to stop
	consumer, err := natsbroker.NewConsumer(natsbroker.ConsumerConfig{Server: natsbroker.Server{URLs: "nats://localhost:4222"}, Stream: "ORDERS", Group: "mail"})
	if err != nil {
		panic(err)
	}
	err = consumer.Consume(ctx, func(_ context.Context, m outbox.Message) error {
		fmt.Printf("%s %s\n", m.Type, m.Payload)
		return nil // only now the message is acknowledged
	})
	fmt.Println(err)
}
