package kafkabroker_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
)

func wants(t *testing.T, err error, texts ...string) {
	t.Helper()
	if err == nil {
		t.Error("accepted")
		return
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q is not in: %v", text, err)
		}
	}
}

func client(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers("127.0.0.1:1"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestPublisherConfig(t *testing.T) {
	_, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Topic: "a b"})
	wants(t, err, "a client is required", `"a b"`)
	_, err = kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Client: client(t), Topic: "{table}"})
	wants(t, err, "AllowIdempotentProduceCancellation", "kafkabroker.PublisherOptions()", "{table} is not known")
	_, err = kafkabroker.NewPublisher(kafkabroker.PublisherConfig{
		Client: client(t, append(kafkabroker.PublisherOptions(), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ManualFlushing())...), Topic: "orders",
	})
	wants(t, err, "RequiredAcks", "DisableIdempotentWrite", "ManualFlushing")
	good := client(t, kafkabroker.PublisherOptions()...)
	for topic, ok := range map[string]bool{
		"orders": true, "orders.eu_1-x": true, "{topic}": true, "eu.{topic}.{type}": true, strings.Repeat("x", 249): true,
		"": false, ".": false, "..": false, "orders/eu": false, "é": false, strings.Repeat("x", 250): false,
	} {
		if _, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Client: good, Topic: topic}); (err == nil) != ok {
			t.Errorf("topic %q: %v", topic, err)
		}
	}
}

func TestConsumerConfig(t *testing.T) {
	_, err := kafkabroker.NewConsumer(kafkabroker.ConsumerConfig{
		Topics: []string{"a b"}, Handlers: -1, MaxDeliveries: -1, RetryInitial: -1, RetryMax: -1, CommitDelay: -1, RebalanceTimeout: -1, StopTimeout: -1,
	})
	wants(t, err, "client options are required", "a consumer group is required (in a URL: ?group=NAME)", `"a b"`, "handlers: -1", "max deliveries: -1", "retry initial", "retry max", "commit delay", "rebalance timeout", "stop timeout")
	_, err = kafkabroker.NewConsumer(kafkabroker.ConsumerConfig{Group: "g", Client: []kgo.Opt{kgo.SeedBrokers("kafka.example:none")}})
	wants(t, err, "a topic is required (in a URL: kafka://HOST/TOPIC)", "client: ")
	seeds := []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1")}
	_, err = kafkabroker.NewConsumer(kafkabroker.ConsumerConfig{Group: "g", Client: seeds, Topics: []string{"a", "dead"}, DeadLetters: "dead"})
	wants(t, err, `topic "dead" is consumed here`)
	_, err = kafkabroker.NewConsumer(kafkabroker.ConsumerConfig{Group: "g", Client: seeds, Topics: []string{strings.Repeat("x", 247)}})
	wants(t, err, "dead letters")
}

// Neither connects to anything, or the first error would be another one.
func TestOpenConnectsToNothing(t *testing.T) {
	p, closePublisher, err := kafkabroker.OpenPublisher("kafka://127.0.0.1:1,[::1]:1/{topic}")
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Destination(&outbox.Message{Topic: "orders"}); got != "orders" {
		t.Errorf("destination %q", got)
	}
	_, closeConsumer, err := kafkabroker.OpenConsumer("kafka://127.0.0.1:1/orders,returns?group=shop", kafkabroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []func() error{closePublisher, closeConsumer} {
		if err := end(); err != nil {
			t.Error(err)
		}
	}
}

// What is wrong with every broker's URL is tested where it is read.
func TestURLs(t *testing.T) {
	const oauth = "kafka://u:s3cret@host/orders?sasl=oauthbearer&oauth_url="
	for text, want := range map[string]string{
		"kafka://host/orders?tls":                        `"tls" has no value`,
		"kafka://host/orders?ca_file=":                   `"ca_file" has no value`,
		"amqp://host/x":                                  "kafka://",
		"kafka:///orders":                                "no host",
		"kafka://host":                                   "a topic is required (in a URL: kafka://HOST/TOPIC)",
		"kafka://host/a%2Fb":                             `topic "a/b"`,
		"kafka://host/orders?colour=red":                 `parameter "colour" is not known: there are compression, max_batch_bytes, tombstones, binary_keys, transactional_id, client_id`,
		"kafka://host/orders?compression=rar":            "compression=rar is not none, gzip",
		"kafka://host/orders?max_batch_bytes=1":          "max_batch_bytes=1 is not a number from 1024 to",
		"kafka://host/orders?max_batch_bytes=9999999999": "max_batch_bytes=9999999999 is not a number from 1024 to",
		"kafka://host/orders?tls=yes":                    "neither true nor false",
		"kafka://host/orders?tls=false&server_name=x":    "server_name=x needs tls=true",
		"kafka://host/orders?cert_file=x":                "key_file=",
		"kafka://host/orders?sasl=plain":                 "there is no user",
		"kafka://:s3cret@host/orders?sasl=plain":         "there is no user",
		"kafka://host/orders?sasl=AWS_MSK_IAM":           "kafkabroker/mskiam",
		"kafka://u:s3cret@host/orders?sasl=aws-msk-iam":  "takes no user",
		"kafka://u:s3cret@host/orders?oauth_audience=a":  "need sasl=oauthbearer",
		"kafka://u:s3cret@host/orders?oauth_scope=a":     "need sasl=oauthbearer",
		"kafka://u:s3cret@host/orders?sasl=oauthbearer":  "needs oauth_url",
		oauth + "http://idp/token":                       "must begin with https://",
		oauth + "https://idp&oauth_extensions=a":         "must be a list",
		"kafka://u:s3cret@host/orders?sasl=PLAIN":        "add tls=true, or tls=false",
		"kafka://u@host/orders":                          "a user and no password",
		"kafka://u:s3cret@host/orders?sasl=kerberos":     "sasl=kerberos must be the login mechanism",
		"kafka://u:s3cret@host/orders":                   "sasl= must be the login mechanism",
	} {
		_, _, err := kafkabroker.OpenPublisher(text)
		if wants(t, err, want); err != nil && strings.Contains(err.Error(), "s3cret") {
			t.Errorf("the password is in: %v", err)
		}
	}
	_, _, err := kafkabroker.OpenConsumer("kafka://host/orders?group=a&dead_letters=b&compression=zstd", kafkabroker.ConsumerConfig{})
	wants(t, err, `parameter "compression" is not known`)
	_, _, err = kafkabroker.OpenConsumer("kafka://host/orders?group=a&dead_letters=b", kafkabroker.ConsumerConfig{Group: "c", DeadLetters: "d", Topics: []string{"e"}})
	wants(t, err, `group=a is not the "c"`, `dead_letters=b is not the "d"`, "topics: name them in the URL")
	if _, _, err = kafkabroker.OpenConsumer("kafka://host", kafkabroker.ConsumerConfig{Group: "c", Topics: []string{"e"}}); err != nil {
		t.Error(err)
	}
}

func TestPlainLoginTakesAnyChoiceOfTLS(t *testing.T) {
	for _, choice := range []string{"tls=true", "tls=false", "server_name=kafka"} {
		if _, _, err := kafkabroker.OpenConsumer("kafka://u:s3cret@host/orders?group=a&sasl=plain&"+choice, kafkabroker.ConsumerConfig{}); err != nil {
			t.Errorf("%s: %v", choice, err)
		}
	}
}

// The URL's TLS would replace that of the configuration, and so trust other certificates.
func TestTLSInURLAndConfiguration(t *testing.T) {
	private := []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: x509.NewCertPool()})}
	_, _, err := kafkabroker.OpenConsumer("kafka://host/orders?group=a&tls=true", kafkabroker.ConsumerConfig{Client: private})
	wants(t, err, "TLS: set it in the URL or in the configuration")
	for url, client := range map[string][]kgo.Opt{
		"kafka://host/orders?group=a":          private,
		"kafka://host/orders?group=a&tls=true": {kgo.InstanceID("mail-1")},
	} {
		if _, _, err := kafkabroker.OpenConsumer(url, kafkabroker.ConsumerConfig{Client: client}); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func ExampleNewPublisher() {
	client, err := kgo.NewClient(append(kafkabroker.PublisherOptions(), kgo.SeedBrokers("kafka.example:9092"))...)
	if err != nil {
		panic(err)
	}
	defer client.Close()
	publisher, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Client: client, Topic: "orders"})
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for _, result := range publisher.Publish(ctx, []outbox.Message{{Topic: "orders", Key: "4711", Payload: []byte(`{"orderId":"4711"}`)}}) {
		fmt.Println(result.BrokerID, result.Err)
	}
}

func ExampleNewConsumer() {
	ctx := context.Background() // ends when the consumer is to stop
	consumer, err := kafkabroker.NewConsumer(kafkabroker.ConsumerConfig{
		Client: []kgo.Opt{kgo.SeedBrokers("kafka.example:9092")}, Group: "fulfilment", Topics: []string{"orders"},
	})
	if err != nil {
		panic(err)
	}
	err = consumer.Consume(ctx, func(_ context.Context, m outbox.Message) error {
		fmt.Printf("%s %s\n", m.Type, m.Payload)
		return nil // only now the message may be committed
	})
	fmt.Println(err)
}

func ExampleOpenPublisher() {
	publisher, closeClient, err := kafkabroker.OpenPublisher("kafka://shop@kafka.example:9093/{topic}?tls=true&sasl=scram-sha-512&password_file=/run/secrets/kafka")
	if err != nil {
		panic(err)
	}
	defer closeClient()
	fmt.Println(publisher.Destination(&outbox.Message{Topic: "orders"}))
}
