package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Two consumers get copies of the same messages, some at the same moment: the inbox
// lets one effect through.
func TestTwoCopiesHaveOneEffect(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(quorum)
	msgs := brokertest.Orders(t, 40)
	p := r.to(queue)
	brokertest.Publish(t, p, msgs...)
	brokertest.Publish(t, p, msgs...)
	brokertest.CopiesHaveOneEffect(t, r.shared(queue, rabbitbroker.ConsumerConfig{}), msgs, 2*len(msgs))
}

// A stop gives back what waits to be tried again, and does not wait for it.
func TestStopGivesBackWhatIsHeld(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(classic)
	msgs := brokertest.Orders(t, 5)
	brokertest.Publish(t, r.to(queue), msgs...)
	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, RetryInitial: time.Minute}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		return errors.New("no")
	})
	brokertest.Until(t, "all have failed", func() bool { return seen.Distinct() == len(msgs) })
	begun := time.Now()
	if err := stop(); err != nil {
		t.Error(err)
	}
	if took := time.Since(begun); took > 5*time.Second {
		t.Errorf("the stop took %v", took)
	}
	r.once(queue, msgs...)
}

// A handler that runs for nearly as long as the server waits is warned of.
func TestSlowHandlersAreWarnedOf(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(quorum)
	brokertest.Publish(t, r.to(queue), brokertest.Orders(t, 1)...)
	var log brokertest.Log
	var seen brokertest.Tally
	release := make(chan struct{})
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, AckTimeout: time.Second, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "there is a warning", func() bool { return strings.Contains(log.String(), "consumer_timeout") })
	close(release)
	brokertest.Until(t, "the queue is empty", func() bool { return r.mustLeft(queue) == 0 })
	if seen.Total() != 1 {
		t.Errorf("%d tries", seen.Total())
	}
}

// Messages of other programs have an id that all their deliveries share.
func TestForeignMessages(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(quorum)
	known := uuid.New()
	r.must(func(ch *amqp.Channel) error {
		for _, id := range []string{known.String(), "order 4711", ""} {
			if err := put(ch, queue, amqp.Publishing{
				MessageId: id, Type: "greeting", ContentType: "text/plain", Body: []byte("hello " + id),
				Headers: amqp.Table{"count": int64(9007199254740993), "blob": []byte{0xff, 0xfe}, "yes": true, "part": amqp.Table{"a": "b"}},
			}); err != nil {
				return err
			}
		}
		return nil
	})
	var mu sync.Mutex
	got, handled := map[string][]outbox.Message{}, 0
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), func(_ context.Context, m outbox.Message) error {
		mu.Lock()
		defer mu.Unlock()
		body := string(m.Payload)
		if got[body] = append(got[body], m); len(got[body]) == 1 {
			return errors.New("once more")
		}
		handled++
		return nil
	})
	brokertest.Until(t, "all are handled", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return handled == 3
	})
	mu.Lock()
	defer mu.Unlock()
	for body, ms := range got {
		if len(ms) != 2 || ms[0].ID != ms[1].ID {
			t.Errorf("%q: %+v", body, ms)
		}
		m := ms[0]
		if m.Topic != queue || m.Type != "greeting" || m.ContentType != "text/plain" ||
			fmt.Sprint(m.Headers) != `map[blob://4= count:9007199254740993 part:{"a":"b"} yes:true]` {
			t.Errorf("%+v", m)
		}
	}
	if id := got["hello "+known.String()][0].ID; id != known {
		t.Errorf("the id is %v, want %v", id, known)
	}
	if a, b := got["hello order 4711"][0].ID, got["hello "][0].ID; a == uuid.Nil || b != uuid.Nil {
		t.Errorf("the ids are %v and %v", a, b)
	}
}

// Where the queue has one active consumer, another one takes over, in order.
func TestSingleActiveConsumer(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, amqp.SingleActiveConsumerArg: true})
	var seen brokertest.Tally
	one := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), seen.Handle)
	p := r.to(queue)
	first, second := brokertest.Orders(t, 50), brokertest.Orders(t, 50)
	for i := range first {
		first[i].Key, second[i].Key = "key", "key"
	}
	brokertest.Publish(t, p, first...)
	brokertest.Until(t, "they are handled", func() bool { return seen.Distinct() == len(first) })
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), seen.Handle)
	if err := one(); err != nil {
		t.Error(err)
	}
	brokertest.Publish(t, p, second...)
	brokertest.Until(t, "all are handled", func() bool { return r.mustLeft(queue) == 0 })
	for i, m := range append(first, second...) {
		if seen.Order()[i].ID != m.ID {
			t.Fatalf("number %d is another", i)
		}
	}
}
