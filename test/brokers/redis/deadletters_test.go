package redis_test

import (
	"context"
	"errors"
	"testing"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func TestDeadLettersConform(t *testing.T) {
	t.Parallel()
	conformance.DeadLetters(t, func(t testing.TB) conformance.DeadLettersHarness {
		r := newRig(t)
		source, other := r.stream(), r.stream()
		for _, stream := range []string{source, other} {
			r.do("xgroup", "create", stream, group, "0", "mkstream")
		}
		dead, way := source+":dead", brokertest.NewProxy(t, r.server.Addr())
		letters, err := redisbroker.NewDeadLetters(redisbroker.DeadLettersConfig{Client: r.client(way.Listen), Stream: dead})
		if err != nil {
			t.Fatal(err)
		}
		return conformance.DeadLettersHarness{
			DeadLetters: letters, Dead: dead, Source: source, Other: other,
			Bury: func(t testing.TB, msgs []outbox.Message) {
				brokertest.Publish(t, r.to(source), msgs...)
				c := r.consumer(redisbroker.ConsumerConfig{Stream: source, MaxDeliveries: 1})
				stop := brokertest.Consume(t, c, func(context.Context, outbox.Message) error { return errors.New("not this one") })
				brokertest.Until(t, "all are given up", func() bool { return r.mustLeft(source) == 0 })
				if err := stop(); err != nil {
					t.Error(err)
				}
			},
			Cut: func() func() { return way.CutAt("xdel") },
			Take: func(t testing.TB, stream string) []outbox.Message {
				return brokertest.Drain(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream}), func() int { return r.mustLeft(stream) })
			},
		}
	})
}
