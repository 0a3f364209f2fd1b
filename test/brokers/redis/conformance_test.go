package redis_test

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func TestPublisherConforms(t *testing.T) { t.Parallel(); conformance.Publisher(t, harness) }
func TestConsumerConforms(t *testing.T)  { t.Parallel(); conformance.Consumer(t, harness) }

func harness(t testing.TB) conformance.BrokerHarness {
	r := newRig(t)
	stream, way := r.stream(), brokertest.NewProxy(t, r.server.Addr())
	hidden := brokertest.Hidden(t)
	return conformance.BrokerHarness{
		Publisher: r.publisher(redisbroker.PublisherConfig{Client: r.client(way.Listen), Stream: stream}),
		Consumer: func(testing.TB) inbox.Consumer {
			return r.consumer(redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: hidden})
		},
		OrderPerKey: true,
		Hidden:      hidden,
		Left:        func(ctx context.Context) (int, error) { return r.left(ctx, stream) },
		Hang:        way.Swallow,
		Picky:       way.CutAt,
		Slow:        way.Slow,
		Poison: func(ctx context.Context) error {
			return r.admin.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []string{"postrider-id", "no id at all"}}).Err()
		},
	}
}
