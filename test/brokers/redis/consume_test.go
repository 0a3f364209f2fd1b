package redis_test

import (
	"context"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Two groups of copies, some handled at the same moment by two consumers: the inbox lets
// one effect through.
func TestTwoCopiesHaveOneEffect(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, counters := r.stream(), r.stream()
	msgs := brokertest.Orders(t, 40)
	p := r.to(stream)
	brokertest.Publish(t, p, msgs...)
	brokertest.Publish(t, p, msgs...)
	store, err := redisinbox.New(redisinbox.Config{Client: r.admin, Prefix: r.name("inbox") + ":", Keep: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	once := inbox.Once(store, "fulfilment", func(_ context.Context, tx *redisinbox.Tx, m outbox.Message) error {
		tx.Do("HINCRBY", counters, m.ID.String(), 1)
		return nil
	})
	var deliveries brokertest.Tally
	for range 2 {
		brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream}), func(ctx context.Context, m outbox.Message) error {
			deliveries.Note(m)
			return once(ctx, m)
		})
	}
	brokertest.Until(t, "everything is handled", func() bool { return r.mustLeft(stream) == 0 })
	deliveries.Each(t, msgs, 2)
	effects := r.admin.HGetAll(t.Context(), counters).Val()
	for i, m := range msgs {
		if effects[m.ID.String()] != "1" {
			t.Errorf("message %d had %s effects", i, effects[m.ID.String()])
		}
	}
}

// What is done is deleted, both or neither.
func TestDelete(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 50)
	brokertest.Publish(t, r.to(stream), msgs...)
	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, Delete: true, MaxDeliveries: 1}), seen.Failing(msgs, "never"))
	brokertest.Until(t, "the stream is empty", func() bool { return len(r.entries(stream)) == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, msgs, 1)
	r.once(stream+":dead", msgs[3:6]...)
	if p := r.admin.XPending(t.Context(), stream, group).Val(); p.Count != 0 {
		t.Errorf("%d are pending", p.Count)
	}
}
