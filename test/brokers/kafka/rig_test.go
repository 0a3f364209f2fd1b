// Package kafka_test runs broker/kafkabroker on Apache Kafka, and on kfake, the broker in
// memory of the client library, where a test needs an error on demand. Without Java, all tests
// but a few run on kfake.
package kafka_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// rig is a cluster as one test uses it.
type rig struct {
	*kafkaserver.Access
	fake *kafkaserver.Server // nil: it is Apache Kafka, which other tests use too
	name string              // of the consumer group, and the first part of transactional ids
	t    testing.TB
}

// newRig is for tests that run on either kind.
func newRig(t testing.TB) *rig {
	t.Helper()
	if k := apache(t); k != nil {
		return &rig{k.Access, nil, newName(), t}
	}
	return newFake(t, kafkaserver.Config{})
}

// newLinkedRig has a Link.
func newLinkedRig(t testing.TB) *rig {
	t.Helper()
	k := apache(t)
	if k == nil || !k.Ours() {
		return newFake(t, kafkaserver.Config{})
	}
	access, release, err := k.Linked()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return &rig{access, nil, newName(), t}
}

// newFake is kfake, which the test's end closes.
func newFake(t testing.TB, cfg kafkaserver.Config) *rig {
	t.Helper()
	server, err := kafkaserver.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	return &rig{server.Access, server, newName(), t}
}

// apache is nil if there is only kfake.
func apache(t testing.TB) *kafkaserver.Kafka {
	t.Helper()
	k, err := kafkaserver.Shared()
	if err != nil && !errors.Is(err, kafkaserver.ErrOnlyKfake) {
		t.Fatal(err)
	}
	return k
}

// onlyApache skips a test that says nothing on kfake.
func onlyApache(t testing.TB) *kafkaserver.Kafka {
	t.Helper()
	k, err := kafkaserver.Shared()
	switch {
	case errors.Is(err, kafkaserver.ErrOnlyKfake):
		t.Skip(err)
	case err != nil:
		t.Fatal(err)
	case !k.Ours():
		t.Skipf("%s names a cluster without the settings of this test", kafkaserver.EnvKafka)
	}
	return k
}

// topic creates one, with its dead-letter topic.
func (r *rig) topic(partitions int, settings map[string]string) string {
	r.t.Helper()
	name := newName()
	r.create(name, partitions, settings)
	r.create(name+".dlq", 1, nil)
	return name
}

func newName() string { return "test-" + uuid.NewString()[:8] }

func (r *rig) create(topic string, partitions int, settings map[string]string) {
	r.t.Helper()
	if err := r.CreateTopic(r.t.Context(), topic, partitions, settings); err != nil {
		r.t.Fatal(err)
	}
}

// publisher is one with a client of its own.
func (r *rig) publisher(topic string, opts ...kgo.Opt) *kafkabroker.Publisher {
	r.t.Helper()
	client, err := kgo.NewClient(append(append(kafkabroker.PublisherOptions(), kgo.SeedBrokers(r.Seeds()...)), opts...)...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	p, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Client: client, Topic: topic})
	if err != nil {
		r.t.Fatal(err)
	}
	return p
}

// consumer is one of the rig's group that logs nothing, unless the config says
// otherwise.
func (r *rig) consumer(cfg kafkabroker.ConsumerConfig) *kafkabroker.Consumer {
	r.t.Helper()
	if cfg.Client == nil {
		cfg.Client = []kgo.Opt{kgo.SeedBrokers(r.Seeds()...), kgo.HeartbeatInterval(100 * time.Millisecond)}
	}
	if cfg.Group == "" {
		cfg.Group = r.name
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c, err := kafkabroker.NewConsumer(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// consume runs a consumer; stop ends it and returns what it returned.
func (r *rig) consume(cfg kafkabroker.ConsumerConfig, handle inbox.Handler) (stop func() error) {
	r.t.Helper()
	return brokertest.Consume(r.t, r.consumer(cfg), handle)
}

func (r *rig) mustLeft(topic string) int {
	r.t.Helper()
	n, err := r.Left(r.t.Context(), r.name, topic)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

func (r *rig) nothingLeft(topic string) {
	r.t.Helper()
	brokertest.Until(r.t, "everything is committed", func() bool { return r.mustLeft(topic) == 0 })
}

func (r *rig) records(topic string) []*kgo.Record {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), brokertest.Patience)
	defer cancel()
	records, err := r.Records(ctx, topic)
	if err != nil {
		r.t.Fatal(err)
	}
	return records
}

// once checks that the topic has these messages, each once, and no others.
func (r *rig) once(topic string, msgs ...outbox.Message) {
	r.t.Helper()
	var ids []string
	for _, record := range r.records(topic) {
		ids = append(ids, header(record, "postrider-id"))
	}
	brokertest.ExactlyOnce(r.t, ids, msgs...)
}

func header(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// orders are n messages without keys, which the client spreads over the partitions.
func orders(t testing.TB, n int) []outbox.Message {
	t.Helper()
	msgs := brokertest.Orders(t, n)
	for i := range msgs {
		msgs[i].Key = ""
	}
	return msgs
}

// classes checks what an error is.
func classes(t testing.TB, what string, err error, class outbox.Class, alarm bool) {
	t.Helper()
	if err == nil {
		t.Errorf("%s: it was taken", what)
	} else if outbox.ClassOf(err) != class || outbox.IsAlarm(err) != alarm {
		t.Errorf("%s: %v (alarm %t), want %v (alarm %t): %v", what, outbox.ClassOf(err), outbox.IsAlarm(err), class, alarm, err)
	}
}
