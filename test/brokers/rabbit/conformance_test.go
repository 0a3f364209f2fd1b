package rabbit_test

import (
	"context"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/brokertest"
)

var (
	classic = amqp.Table{}
	quorum  = amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}
)

func TestPublisherConforms(t *testing.T) {
	t.Run("classic", func(t *testing.T) { t.Parallel(); conformance.Publisher(t, harness(classic)) })
	t.Run("quorum", func(t *testing.T) { t.Parallel(); conformance.Publisher(t, harness(quorum)) })
}

func TestConsumerConforms(t *testing.T) {
	t.Run("classic", func(t *testing.T) { t.Parallel(); conformance.Consumer(t, harness(classic)) })
	t.Run("quorum", func(t *testing.T) { t.Parallel(); conformance.Consumer(t, harness(quorum)) })
}

func harness(args amqp.Table) conformance.BrokerFactory {
	return func(t testing.TB) conformance.BrokerHarness {
		r := newRig(t)
		queue := r.queue(args)
		way := brokertest.NewProxy(t, r.server.Addr())
		server := r.at(way.Listen)
		server.Heartbeat = 0 // the default: a slow proxy delays heartbeats, too
		return conformance.BrokerHarness{
			Publisher:   r.publisher(rabbitbroker.PublisherConfig{Server: server, RoutingKey: queue}),
			Consumer:    func(testing.TB) inbox.Consumer { return r.consumer(rabbitbroker.ConsumerConfig{Queue: queue}) },
			OrderPerKey: true,
			Left:        func(ctx context.Context) (int, error) { return r.left(ctx, queue) },
			Hang:        way.Swallow,
			Picky:       way.CutAt,
			Slow:        way.Slow,
			Poison: func(ctx context.Context) error {
				return r.admin(func(ch *amqp.Channel) error {
					return ch.PublishWithContext(ctx, "", queue, true, false, amqp.Publishing{Headers: amqp.Table{"postrider-id": "no id at all"}})
				})
			},
		}
	}
}
