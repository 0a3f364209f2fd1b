package rabbit_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Messages wait for a queue that is full, and spend no attempt. They also wait while a slow
// consumer makes room for a few of them now and then.
func TestRelayWaitsForAFullQueue(t *testing.T) {
	t.Parallel()
	for name, kind := range map[string]string{"classic": amqp.QueueTypeClassic, "quorum": amqp.QueueTypeQuorum} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			exchange := r.exchange(amqp.ExchangeTopic)
			queue := r.queue(amqp.Table{amqp.QueueTypeArg: kind, amqp.QueueMaxLenArg: 5, amqp.QueueOverflowArg: amqp.QueueOverflowRejectPublish})
			r.bind(queue, "#", exchange, nil)
			msgs := brokertest.Orders(t, 100)
			for i := range msgs {
				msgs[i].Topic = []string{"created", "paid"}[i%2]
			}
			publisher := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange})
			// A quorum queue takes more than its limit if the messages come at once.
			before := 0
			brokertest.Until(t, "the queue is full", func() bool {
				before++
				return publisher.Publish(t.Context(), brokertest.Orders(t, 1))[0].Err != nil
			})
			before-- // the last one was refused
			relays, stop := r.relay(publisher, msgs)
			stats := func() (s relay.RouteStats) {
				if all := relays.Stats().Routes; len(all) > 0 { // it has begun
					s = all[0]
				}
				return s
			}
			for range 3 { // times that it looks whether the queue takes messages again
				refused := stats().Unavailable
				brokertest.Until(t, "the queue refuses a message", func() bool { return stats().Unavailable > refused || stats().Failed > 0 })
			}

			var seen brokertest.Tally
			brokertest.Consume(t, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue, Handlers: 1}), func(ctx context.Context, m outbox.Message) error {
				time.Sleep(time.Millisecond) // a slow consumer
				return seen.Handle(ctx, m)
			})
			brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == before+len(msgs) })
			if s := stats(); s.Retried+s.Failed > 0 {
				t.Errorf("%d attempts were spent, and %d messages failed", s.Retried, s.Failed)
			}
			if err := stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

// relay sends the messages. Each may be refused only once.
func (r *rig) relay(p outbox.Publisher, msgs []outbox.Message) (*relay.Relay, func() error) {
	r.t.Helper()
	store := memstore.New(memstore.Options{})
	tx := store.Begin()
	if err := outbox.NewWriter(store).Enqueue(r.t.Context(), tx, msgs...); err != nil {
		r.t.Fatal(err)
	}
	if err := tx.Commit(); err != nil {
		r.t.Fatal(err)
	}
	relays, err := relay.New(relay.Config{
		Store: store, Logger: slog.New(slog.DiscardHandler),
		Routes: []relay.Route{{Name: "rabbit", Topics: []string{"**"}, Publisher: p, Retry: relay.RetryPolicy{MaxAttempts: 2, Initial: time.Millisecond}}},
	})
	if err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- relays.Run(ctx) }()
	r.t.Cleanup(cancel)
	return relays, func() error {
		cancel()
		return <-done
	}
}
