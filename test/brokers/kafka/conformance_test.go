package kafka_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// One after the other, since they set flags of the library that draws messages.
func TestPublisherConforms(t *testing.T) {
	t.Parallel()
	t.Run("idempotent", func(t *testing.T) {
		conformance.Publisher(t, func(t testing.TB) conformance.BrokerHarness {
			h, _ := newHarness(newLinkedRig(t), 1)
			return h
		})
	})
	for name, newRig := range map[string]func(testing.TB) *rig{
		"Kafka 4":   newLinkedRig,
		"Kafka 3.9": func(t testing.TB) *rig { return newFake(t, kafkaserver.Config{Options: transactions["Kafka 3.9"]}) },
	} {
		t.Run("fenced, "+name, func(t *testing.T) {
			conformance.Publisher(t, func(t testing.TB) conformance.BrokerHarness {
				r := newRig(t)
				h, topic := newHarness(r, 1)
				h.Publisher = r.lease(topic, fenced)
				h.Left = func(ctx context.Context) (int, error) { return r.Unread(ctx, r.name, topic) }
				return h
			})
		})
	}
}

func TestConsumerConforms(t *testing.T) {
	t.Parallel()
	for name, partitions := range map[string]int{"one partition": 1, "six partitions": 6} {
		t.Run(name, func(t *testing.T) {
			conformance.Consumer(t, func(t testing.TB) conformance.BrokerHarness {
				h, _ := newHarness(newRig(t), partitions)
				return h
			})
		})
	}
}

func newHarness(r *rig, partitions int) (h conformance.BrokerHarness, topic string) {
	topic = r.topic(partitions, nil)
	return conformance.BrokerHarness{
		Publisher: r.publisher(topic),
		Consumer: func(testing.TB) inbox.Consumer {
			return r.consumer(kafkabroker.ConsumerConfig{Topics: []string{topic}, RetryInitial: 50 * time.Millisecond})
		},
		OrderPerKey: true,
		MaxBytes:    kafkabroker.DefaultBatchBytes - 100, // the batch and the headers have more
		Left:        func(ctx context.Context) (int, error) { return r.Left(ctx, r.name, topic) },
		Hang:        func() func() { r.Link.Hang(); return r.Link.Resume },
		Slow:        r.Link.Slow,
		Poison: func(ctx context.Context) error {
			return r.Put(ctx, &kgo.Record{Topic: topic, Value: []byte("{}"), Headers: []kgo.RecordHeader{{Key: "postrider-id", Value: []byte("no id at all")}}})
		},
	}, topic
}
