package nats_test

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func TestPublisherConforms(t *testing.T) { t.Parallel(); conformance.Publisher(t, harness) }
func TestConsumerConforms(t *testing.T)  { t.Parallel(); conformance.Consumer(t, harness) }

func harness(t testing.TB) conformance.BrokerHarness {
	r := newRig(t)
	stream, way := r.stream(nil), r.proxy()
	hidden := brokertest.Hidden(t)
	return conformance.BrokerHarness{
		Publisher: r.publisher(natsbroker.PublisherConfig{Server: r.at(way.Listen), Subject: stream, Stream: stream}),
		Consumer: func(testing.TB) inbox.Consumer {
			return r.consumer(natsbroker.ConsumerConfig{Stream: stream, ClaimTimeout: hidden})
		},
		MaxBytes:    1<<20 - 1, // the server's max_payload is for headers, too
		OrderPerKey: true,
		Hidden:      hidden,
		Left:        func(ctx context.Context) (int, error) { return r.left(ctx, stream) },
		Hang:        way.Swallow,
		Picky:       way.CutAt,
		Slow:        way.Slow,
		Poison: func(context.Context) error {
			return r.conn.PublishMsg(&nats.Msg{Subject: stream, Header: nats.Header{"postrider-id": {"no id at all"}}})
		},
	}
}
