package redis_test

import (
	"context"
	"strings"
	"testing"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// The stream is deleted, or its group, or what is there is no stream for a while.
func TestDeletedWhileConsuming(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	var log brokertest.Log
	var seen brokertest.Tally
	p := r.to(stream)
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, Logger: log.Logger()}), seen.Handle)
	drained := func(msgs []outbox.Message) {
		t.Helper()
		brokertest.Publish(t, p, msgs...)
		brokertest.Until(t, "all are handled", func() bool {
			groups, err := r.admin.XInfoGroups(t.Context(), stream).Result()
			return err == nil && len(groups) == 1 && r.mustLeft(stream) == 0 && seen.Times(msgs[0]) > 0
		})
	}
	one, two, three, four := brokertest.Orders(t, 3), brokertest.Orders(t, 3), brokertest.Orders(t, 3), brokertest.Orders(t, 3)
	drained(one)
	r.do("del", stream)
	drained(two)
	seen.Each(t, two, 1)
	r.do("xgroup", "destroy", stream, group)
	drained(three)
	seen.Each(t, two, 2) // everything that is in the stream comes again
	seen.Each(t, three, 1)
	r.do("del", stream)
	r.do("set", stream, "no stream")
	brokertest.Until(t, "the log says so", func() bool { return log.Has("WRONGTYPE") })
	r.do("del", stream)
	drained(four)
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, one, 1)
	seen.Each(t, four, 1)
	if !strings.Contains(log.String(), "the consumer group was missing") || !strings.Contains(log.String(), "alarm=true") {
		t.Error(log.String())
	}
}

// The group is deleted while a handler runs: its message comes again to us, is not
// handled a second time meanwhile, and is done when the handler is.
func TestGroupDeletedWhileHandling(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 3)
	brokertest.Publish(t, r.to(stream), msgs...)
	var seen brokertest.Tally
	release := make(chan struct{})
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "all are in hand", func() bool { return seen.Total() == 3 })
	r.do("xgroup", "destroy", stream, group)
	brokertest.Until(t, "they have come again", func() bool {
		p := r.admin.XPending(t.Context(), stream, group)
		return p.Err() == nil && p.Val().Count == 3
	})
	close(release)
	brokertest.Until(t, "all are done", func() bool { return r.mustLeft(stream) == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, msgs, 1)
}
