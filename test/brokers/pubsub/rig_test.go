// Package pubsub_test tests broker/pubsubbroker on the fake of Google's client library.
package pubsub_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/pubsubserver"
)

// rig is a server with the topic orders and its subscription mail.
type rig struct {
	*pubsubserver.Server
	t      testing.TB
	client *pubsub.Client
	// deadline is that of the subscription and of the consumers' claims, in seconds.
	deadline int32
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t testing.TB) *rig { return newRigWith(t, 10) }

func newRigWith(t testing.TB, deadline int32) *rig {
	t.Helper()
	server, err := pubsubserver.Start()
	must(t, err)
	t.Cleanup(func() { must(t, server.Close()) })
	must(t, server.Topic(t.Context(), "orders", deadline, "mail"))
	r := &rig{Server: server, t: t, deadline: deadline}
	r.client = r.connect(server.Addr)
	return r
}

func (r *rig) connect(addr string) *pubsub.Client {
	client, err := pubsubserver.Client(addr)
	must(r.t, err)
	r.t.Cleanup(func() { must(r.t, client.Close()) })
	return client
}

func (r *rig) withDeadLetters() *rig {
	must(r.t, r.Topic(r.t.Context(), "mail.dead", r.deadline, "dead"))
	return r
}

func (r *rig) publisher(cfg pubsubbroker.PublisherConfig) *pubsubbroker.Publisher {
	cfg.Client, cfg.Topic = cmp.Or(cfg.Client, r.client), cmp.Or(cfg.Topic, "orders")
	p, err := pubsubbroker.NewPublisher(cfg)
	must(r.t, err)
	return p
}

func (r *rig) orders() *pubsubbroker.Publisher { return r.publisher(pubsubbroker.PublisherConfig{}) }

func (r *rig) consumer(cfg pubsubbroker.ConsumerConfig) *pubsubbroker.Consumer {
	cfg.Client, cfg.Subscription = cmp.Or(cfg.Client, r.client), cmp.Or(cfg.Subscription, "mail")
	cfg.ClaimTimeout, cfg.RetryInitial = time.Duration(r.deadline)*time.Second, cmp.Or(cfg.RetryInitial, 10*time.Millisecond)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	c, err := pubsubbroker.NewConsumer(cfg)
	must(r.t, err)
	return c
}

// put publishes as another program does.
func (r *rig) put(ctx context.Context, m *pubsubpb.PubsubMessage) error {
	_, err := r.client.TopicAdminClient.Publish(ctx, &pubsubpb.PublishRequest{Topic: "projects/shop/topics/orders", Messages: []*pubsubpb.PubsubMessage{m}})
	return err
}

func (r *rig) allHandled() {
	r.t.Helper()
	brokertest.Until(r.t, "all are handled", func() bool { return r.Left("orders") == 0 })
}

// refuse answers the requests of a method with an error, until end is called.
func (r *rig) refuse(method string, code codes.Code, text string) (end func()) {
	return r.Fail(func(_ context.Context, called string, _ any) error {
		if called == method {
			return status.Error(code, text)
		}
		return nil
	})
}

func hang(ctx context.Context, _ string, _ any) error {
	<-ctx.Done()
	return status.FromContextError(ctx.Err()).Err()
}

func TestPublisherConforms(t *testing.T) { conformance.Publisher(t, harness(10)) }

func TestConsumerConforms(t *testing.T) { conformance.Consumer(t, harness(2)) }

func harness(deadline int32) conformance.BrokerFactory {
	return func(t testing.TB) conformance.BrokerHarness {
		r := newRigWith(t, deadline).withDeadLetters()
		return conformance.BrokerHarness{
			Publisher:   r.orders(),
			Consumer:    func(testing.TB) inbox.Consumer { return r.consumer(pubsubbroker.ConsumerConfig{}) },
			MaxBytes:    pubsubbroker.MaxRequestBytes,
			OrderPerKey: true,
			Hidden:      2 * time.Duration(deadline) * time.Second, // by the server's clock
			Left:        func(context.Context) (int, error) { return r.Left("orders"), nil },
			Hang:        func() func() { return r.Fail(hang) },
			Picky: func(word string) func() {
				return r.Fail(func(_ context.Context, _ string, request any) error {
					if strings.Contains(fmt.Sprint(request), word) {
						return status.Error(codes.Unavailable, "502:Bad Gateway")
					}
					return nil
				})
			},
			Slow: func(late time.Duration) func() {
				return r.Fail(func(context.Context, string, any) error { time.Sleep(late); return nil })
			},
			Poison: func(ctx context.Context) error {
				return r.put(ctx, &pubsubpb.PubsubMessage{Attributes: map[string]string{"postrider-id": "no id at all"}})
			},
		}
	}
}
