package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// undecodable publishes what is no message of ours, though it says so.
func (r *rig) undecodable(queue string) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error {
		for _, headers := range []amqp.Table{{"postrider-id": "none"}, {"postrider-topic": "orders", "postrider-headers": "[]"}} {
			if err := put(ch, queue, amqp.Publishing{Headers: headers, Body: []byte("undecodable")}); err != nil {
				return err
			}
		}
		return nil
	})
}

// A quorum queue counts deliveries, and moves what fails to its own dead letters.
func TestDeliveryLimitOfTheQueue(t *testing.T) {
	t.Parallel()
	onBothVersions(t, func(t *testing.T, r *rig) {
		dead := r.queue(classic)
		queue := r.queue(amqp.Table{
			amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": 2,
			"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead,
		})
		msgs := brokertest.Orders(t, 30)
		brokertest.Publish(t, r.to(queue), msgs...)
		r.undecodable(queue)
		var log brokertest.Log
		var seen brokertest.Tally
		brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, Logger: log.Logger()}), seen.Failing(msgs, "never"))
		brokertest.Until(t, "five dead letters and an empty queue", func() bool { return r.mustLeft(dead) == 5 && r.mustLeft(queue) == 0 })
		seen.Each(t, append(msgs[:3:3], msgs[6:]...), 1)
		seen.Each(t, msgs[3:6], 3) // the first, and two more
		for _, text := range []string{"never", "alas", "goroutine", "cannot be decoded"} {
			if !strings.Contains(log.String(), text) {
				t.Errorf("the log does not say %q", text)
			}
		}
		got := map[string]int{}
		for _, d := range r.waiting(dead) {
			got[string(d.Body)]++
		}
		for _, want := range []string{`{"n":3}`, `{"n":4}`, `{"n":5}`} {
			if got[want] != 1 {
				t.Errorf("%s is %d times in the dead-letter queue", want, got[want])
			}
		}
	})
}

// With MaxDeliveries any queue has dead letters, which tell why.
func TestDeadLettersOfTheConsumer(t *testing.T) {
	t.Parallel()
	for name, args := range map[string]amqp.Table{"classic": classic, "quorum": quorum} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			queue, dead, exchange := r.queue(args), r.queue(classic), r.exchange(amqp.ExchangeFanout)
			r.bind(dead, "", exchange, nil)
			msgs := brokertest.Orders(t, 30)
			msgs[3].Headers = map[string]string{"a": "b", "long": strings.Repeat("é", 700)}
			brokertest.Publish(t, r.to(queue), msgs...)
			r.undecodable(queue)
			var seen brokertest.Tally
			stop := brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, MaxDeliveries: 3, DeadLetterExchange: exchange}), seen.Failing(msgs, "never"))
			brokertest.Until(t, "five dead letters and an empty queue", func() bool { return r.mustLeft(dead) == 5 && r.mustLeft(queue) == 0 })
			seen.Each(t, append(msgs[:3:3], msgs[6:]...), 1)
			seen.Each(t, msgs[3:6], 3)
			if err := stop(); err != nil {
				t.Error(err)
			}
			errs := map[string]string{}
			for _, d := range r.waiting(dead) {
				errs[d.MessageId] = fmt.Sprint(d.Headers["postrider-error"])
				if d.Headers["postrider-deliveries"] != int32(3) || d.DeliveryMode != amqp.Persistent {
					t.Errorf("%+v", d)
				}
				// As a tool does that gives the message another chance.
				r.must(func(ch *amqp.Channel) error {
					return put(ch, queue, amqp.Publishing{Headers: d.Headers, MessageId: d.MessageId, Type: d.Type, ContentType: d.ContentType, Body: d.Body})
				})
			}
			for i, text := range map[int]string{3: "never", 4: "surely never", 5: "panicked: alas"} {
				if !strings.Contains(errs[msgs[i].ID.String()], text) {
					t.Errorf("message %d: %q", i, errs[msgs[i].ID.String()])
				}
			}
			got := make(chan outbox.Message, 3)
			brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), func(_ context.Context, m outbox.Message) error { got <- m; return nil })
			for range 3 {
				m := <-got
				if m.ID == msgs[3].ID && (len(m.Headers) != 2 || m.Headers["long"] != msgs[3].Headers["long"]) {
					t.Errorf("the headers are %v", m.Headers)
				}
			}
		})
	}
}

// What another try cannot help is a dead letter soon; what failed otherwise has more time
// with each try.
func TestPermanentErrorsAreDeadLettersSoon(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, dead := r.queue(quorum), r.queue(classic)
	msgs := brokertest.Orders(t, 2)
	brokertest.Publish(t, r.to(queue), msgs...)
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, MaxDeliveries: 4, DeadLetterKey: dead, RetryInitial: 100 * time.Millisecond}), func(_ context.Context, m outbox.Message) error {
		if m.ID == msgs[1].ID {
			return outbox.Permanent(errors.New("surely never")) // after 0.3 s
		}
		return errors.New("never") // after 2.1 s
	})
	brokertest.Until(t, "both are dead letters", func() bool { return r.mustLeft(dead) == 2 })
	if got := r.waiting(dead); got[0].MessageId != msgs[1].ID.String() {
		t.Error("the permanent error took longer")
	}
}

// A dead letter that cannot be published is not lost.
func TestDeadLettersHaveNoPlace(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, dead := r.queue(classic), r.name("late")
	msgs := brokertest.Orders(t, 1)
	brokertest.Publish(t, r.to(queue), msgs...)
	var log brokertest.Log
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, MaxDeliveries: 1, DeadLetterKey: dead, RetryMax: 200 * time.Millisecond, Logger: log.Logger()}),
		func(context.Context, outbox.Message) error { return errors.New("no") })
	brokertest.Until(t, "the log says so", func() bool { return strings.Contains(log.String(), "cannot publish a dead letter") })
	if n := r.mustLeft(queue); n != 1 {
		t.Errorf("%d messages are left", n)
	}
	r.declare(dead, classic)
	brokertest.Until(t, "it is there", func() bool { return r.mustLeft(dead) == 1 && r.mustLeft(queue) == 0 })
	r.once(dead, msgs...)
}

// Messages of a key wait for the one of them that fails, whether it is tried again here
// or given back; others do not.
func TestFailureHoldsItsKey(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]rabbitbroker.ConsumerConfig{
		"given back": {},
		"here":       {MaxDeliveries: 10, DeadLetterKey: "nowhere"},
	} {
		for kind, args := range map[string]amqp.Table{"classic": classic, "quorum": quorum} {
			t.Run(name+" "+kind, func(t *testing.T) {
				t.Parallel()
				r := newRig(t)
				brokertest.FailureHoldsItsKey(t, r.shared(r.queue(args), cfg))
			})
		}
	}
}

// A message that is tried again here is given back before the server takes it away: it
// comes to the queue's own limit before the consumer's.
func TestHeldMessagesAreGivenBackInTime(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dead := r.queue(classic)
	queue := r.queue(amqp.Table{
		amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": 1,
		"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead,
	})
	brokertest.Publish(t, r.to(queue), brokertest.Orders(t, 1)...)
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{
		Queue: queue, AckTimeout: 4 * time.Second, RetryInitial: 800 * time.Millisecond, RetryMax: 800 * time.Millisecond,
		MaxDeliveries: 100, DeadLetterKey: "nowhere",
	}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		return errors.New("no")
	})
	brokertest.Until(t, "it is a dead letter of the queue's", func() bool { return r.mustLeft(dead) == 1 })
	if n := seen.Total(); n < 6 || n > 8 {
		t.Errorf("%d tries in two times 3 s, one every 800 ms", n)
	}
}
