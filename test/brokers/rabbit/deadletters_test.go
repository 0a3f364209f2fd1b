package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/examples/orders/fanout"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/rabbitserver"
)

// Dead letters are RabbitMQ's own, or a Consumer's.
func TestDeadLettersConform(t *testing.T) {
	t.Run("of the server", func(t *testing.T) {
		t.Parallel()
		conformance.DeadLetters(t, deadLetters(quorum, func(r *rig, source, _ string, n int) {
			r.must(func(ch *amqp.Channel) error {
				for i := range n {
					d, ok, err := ch.Get(source, false)
					if err == nil && !ok {
						err = fmt.Errorf("message %d is not in the queue", i)
					}
					if err != nil {
						return err
					}
					if err := d.Reject(false); err != nil {
						return err
					}
				}
				return nil
			})
		}))
	})
	t.Run("of the consumer", func(t *testing.T) {
		t.Parallel()
		conformance.DeadLetters(t, deadLetters(classic, func(r *rig, source, dead string, _ int) {
			c := r.consumer(rabbitbroker.ConsumerConfig{Queue: source, MaxDeliveries: 1, DeadLetterKey: dead})
			stop := brokertest.Consume(r.t, c, func(context.Context, outbox.Message) error { return errors.New("not this one") })
			brokertest.Until(r.t, "all are given up", func() bool { return r.mustLeft(source) == 0 })
			if err := stop(); err != nil {
				r.t.Error(err)
			}
		}))
	})
}

// deadLetters are in a queue of its own kind; giveUp has n messages get there.
func deadLetters(kind amqp.Table, giveUp func(r *rig, source, dead string, n int)) func(t testing.TB) conformance.DeadLettersHarness {
	return func(t testing.TB) conformance.DeadLettersHarness {
		r := newRig(t)
		dead, other := r.queue(kind), r.queue(classic)
		source := r.queue(amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
		way := brokertest.NewProxy(t, r.server.Addr())
		letters, err := rabbitbroker.NewDeadLetters(rabbitbroker.DeadLettersConfig{Server: r.at(way.Listen), Queue: dead})
		if err != nil {
			t.Fatal(err)
		}
		return conformance.DeadLettersHarness{
			DeadLetters: letters, Dead: dead, Source: source, Other: other,
			Bury: func(t testing.TB, msgs []outbox.Message) {
				brokertest.Publish(t, r.to(source), msgs...)
				giveUp(r, source, dead, len(msgs))
			},
			Cut: func() func() { return way.CutAt("\x00\x3c\x00\x50") }, // basic.ack
			Take: func(t testing.TB, queue string) []outbox.Message {
				return brokertest.Drain(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}), func() int { return r.mustLeft(queue) })
			},
		}
	}
}

// What RabbitMQ, and the Consumer, wrote on a dead letter is gone when it is back; the
// rest is there, also of messages of other programs.
func TestWhatIsRedrivenIsAsItWas(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dead := r.queue(classic)
	source := r.queue(amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
	was := amqp.Publishing{Headers: amqp.Table{"colour": "red", "size": int64(3)}, Body: []byte{0, 0xff}, Priority: 4, AppId: "shop", Expiration: "1"}
	r.must(func(ch *amqp.Channel) error { return ch.PublishWithContext(t.Context(), "", source, true, false, was) })
	brokertest.Until(t, "it has expired", func() bool { return r.mustLeft(dead) == 1 })
	letters, err := rabbitbroker.OpenDeadLetters(r.server.URL() + "?queue=" + dead)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := letters.Redrive(t.Context(), inbox.Redrive{}); err != nil {
		t.Fatal(err)
	}
	got := r.waiting(source)
	if len(got) != 1 {
		t.Fatalf("%d messages", len(got))
	}
	if d := got[0]; fmt.Sprint(d.Headers) != fmt.Sprint(was.Headers) || string(d.Body) != string(was.Body) || d.Priority != 4 || d.AppId != "shop" || d.Expiration != "" {
		t.Errorf("%+v", d)
	}
}

// limited is a quorum queue that drops a message after 20 deliveries. This is the default of
// RabbitMQ 4, so nothing is said there.
func limited(r *rig) amqp.Table {
	if r.server.Version() == rabbitserver.Latest {
		return quorum
	}
	return amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": 20}
}

// Dead letters bear many looks, although the queue has a delivery limit.
func TestDeadLettersBearManyLooks(t *testing.T) {
	t.Parallel()
	onBothVersions(t, func(t *testing.T, r *rig) {
		dead := r.queue(limited(r))
		source := r.queue(amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
		msgs := brokertest.Orders(t, 3)
		brokertest.Publish(t, r.to(source), msgs...)
		r.must(func(ch *amqp.Channel) error {
			for range msgs {
				if d, ok, err := ch.Get(source, false); err != nil || !ok || d.Reject(false) != nil {
					return fmt.Errorf("a message was not rejected: %t, %w", ok, err)
				}
			}
			return nil
		})
		letters, err := rabbitbroker.OpenDeadLetters(r.server.URL() + "?queue=" + dead)
		if err != nil {
			t.Fatal(err)
		}
		for look := range 50 {
			var found []inbox.DeadLetter
			brokertest.Until(t, fmt.Sprint("the dead letters are there, look ", look), func() bool {
				if found, _, err = letters.List(t.Context(), 10); err != nil {
					t.Fatal(err)
				}
				return len(found) == len(msgs)
			})
			for _, l := range found {
				if l.Source != source || l.Reason != "rejected" || l.At.IsZero() {
					t.Fatalf("look %d: %+v", look, l)
				}
			}
		}
		if done, err := letters.Redrive(t.Context(), inbox.Redrive{}); err != nil || done.Moved != len(msgs) {
			t.Errorf("%+v, %v", done, err)
		}
		r.once(source, msgs...)
	})
}

// A redriven dead letter leaves no copy behind, however often it was read before.
func TestRedriveAfterAnyNumberOfLooks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dead, target := r.queue(limited(r)), r.queue(classic)
	msgs := brokertest.Orders(t, 20) // as many as the delivery limit
	brokertest.Publish(t, r.to(dead), msgs...)
	letters, err := rabbitbroker.OpenDeadLetters(r.server.URL() + "?queue=" + dead)
	if err != nil {
		t.Fatal(err)
	}
	for moved := 0; moved < len(msgs); {
		done, err := letters.Redrive(t.Context(), inbox.Redrive{To: target, Most: 1})
		if err != nil {
			t.Fatalf("redrive after %d messages: %v", moved, err)
		}
		moved += done.Moved
		brokertest.Until(t, "the other dead letters are there", func() bool {
			found, _, err := letters.List(t.Context(), len(msgs))
			if err != nil || len(found) > len(msgs)-moved {
				t.Fatalf("%d dead letters after %d of %d were moved: %v", len(found), moved, len(msgs), err)
			}
			return len(found) == len(msgs)-moved
		})
	}
	r.once(target, msgs...)
}

// Who may only read the dead letters hears of the delivery limit before RabbitMQ deletes them.
func TestReaderHearsOfTheDeliveryLimit(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dead := r.queue(limited(r))
	brokertest.Publish(t, r.to(dead), brokertest.Orders(t, 1)...)
	user := r.user("", dead)
	s := r.at(r.server.Addr())
	s.User, s.Password = user, func() (string, error) { return user, nil }
	letters, err := rabbitbroker.NewDeadLetters(rabbitbroker.DeadLettersConfig{Server: s, Queue: dead})
	if err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, _, err = letters.List(t.Context(), 1)
	}
	if !strings.Contains(err.Error(), "higher delivery limit") || r.mustLeft(dead) != 1 {
		t.Errorf("%d dead letters are left: %v", r.mustLeft(dead), err)
	}
}

// The order system's queues of dead letters bear many looks. A queue of an earlier version stays,
// with its messages.
func TestProvisionedDeadLettersBearLooks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.name("orders")
	earlier := topic + ".mail.dead"
	r.declare(earlier, quorum)
	r.must(func(ch *amqp.Channel) error { return put(ch, earlier, amqp.Publishing{Body: []byte("x")}) })
	broker, err := fanout.Open(r.server.URL(), topic)
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	services := []string{"mail", "search"}
	for range 2 {
		if err := broker.Provision(t.Context(), services...); err != nil {
			t.Fatal(err)
		}
	}
	if n := r.mustLeft(earlier); n != 1 {
		t.Errorf("%d messages are left in the queue that was there, want 1", n)
	}
	r.must(func(ch *amqp.Channel) error { // fails if the queue has other arguments
		_, err := ch.QueueDeclare(topic+".search.dead", true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": int32(1_000_000)})
		return err
	})
	if err := broker.Remove(t.Context(), services...); err != nil {
		t.Error(err)
	}
}
