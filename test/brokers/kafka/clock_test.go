package kafka_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// ahead is a hook of the client. It has a clock that is further ahead than a topic accepts, which
// is an hour since Kafka 4.
type ahead struct {
	only func(*kgo.Record) bool // nil: all records
}

func (a ahead) OnProduceRecordBuffered(r *kgo.Record) {
	if a.only == nil || a.only(r) {
		r.Timestamp = time.Now().Add(61 * time.Minute)
	}
}

// The clock of a relay is wrong: its messages wait, and an alarm names the clock.
func TestClockAhead(t *testing.T) {
	t.Parallel()
	onlyApache(t) // kfake accepts every time
	r := newRig(t)
	topic, other := r.topic(1, nil), r.topic(1, map[string]string{"message.timestamp.after.max.ms": "86400000"})
	p := r.publisher("{topic}", kgo.WithHooks(ahead{}))
	msgs := orders(t, 100)
	for i := range msgs {
		if msgs[i].Topic = topic; i%10 == 9 {
			msgs[i].Topic = other
		}
	}
	var taken []outbox.Message
	for i, result := range p.Publish(t.Context(), msgs) {
		if msgs[i].Topic == other {
			if taken = append(taken, msgs[i]); result.Err != nil {
				t.Errorf("message %d to a topic that takes every time: %v", i, result.Err)
			}
			continue
		}
		classes(t, "from the future", result.Err, outbox.ClassUnavailable, true)
		if !contains(result.Err, "clock") {
			t.Errorf("it does not say what is wrong: %v", result.Err)
		}
	}
	r.once(topic)
	r.once(other, taken...)
}

// A relay with a lease publishes in transactions. It learns the same.
func TestClockOfALeaseAhead(t *testing.T) {
	t.Parallel()
	onlyApache(t)
	r := newRig(t)
	topic := r.topic(1, nil)
	client, err := kgo.NewClient(append(kafkabroker.PublisherOptions(), kgo.SeedBrokers(r.Seeds()...))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	p, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{
		Client: client, Topic: topic, TransactionalID: r.name, LeaseClient: []kgo.Opt{kgo.SeedBrokers(r.Seeds()...), kgo.WithHooks(ahead{})},
	})
	if err != nil {
		t.Fatal(err)
	}
	lease, end := p.Fence("orders", 0)
	defer end()
	for range 2 {
		for _, result := range lease.Publish(t.Context(), orders(t, 20)) {
			classes(t, "from the future", result.Err, outbox.ClassUnavailable, true)
			if !contains(result.Err, "clock") {
				t.Errorf("it does not say what is wrong: %v", result.Err)
			}
		}
	}
	r.once(topic)
}

// Kafka refuses the time of one message alone: it fails alone.
func TestTimeOfOneMessage(t *testing.T) {
	t.Parallel()
	onlyApache(t)
	r := newRig(t)
	msgs := orders(t, 50)
	for _, odd := range []int{0, 23, 49} {
		topic := r.topic(1, nil)
		p := r.publisher(topic, kgo.WithHooks(ahead{only: func(r *kgo.Record) bool { return header(r, "postrider-id") == msgs[odd].ID.String() }}))
		for i, result := range p.Publish(t.Context(), msgs) {
			if i == odd {
				classes(t, "from the future", result.Err, outbox.ClassRetryable, false)
			} else if result.Err != nil {
				t.Errorf("message %d suffered from its neighbour: %v", i, result.Err)
			}
		}
		r.once(topic, append(msgs[:odd:odd], msgs[odd+1:]...)...)
	}
}

// The clock of a consumer is wrong, which matters for dead letters alone.
func TestClockOfAConsumerAhead(t *testing.T) {
	t.Parallel()
	onlyApache(t)
	r := newRig(t)
	topic := r.topic(1, nil)
	brokertest.Publish(t, r.publisher(topic), orders(t, 1)...)
	var log brokertest.Log
	r.consume(kafkabroker.ConsumerConfig{
		Topics: []string{topic}, Logger: log.Logger(), Client: []kgo.Opt{kgo.SeedBrokers(r.Seeds()...), kgo.WithHooks(ahead{})},
	}, func(context.Context, outbox.Message) error { return outbox.Permanent(errors.New("poison")) })
	brokertest.Until(t, "an alarm names the clock", func() bool { return log.Has("clock") && log.Has("alarm=true") })
}
