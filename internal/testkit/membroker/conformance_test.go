package membroker_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
)

func TestPublisherConforms(t *testing.T) { conformance.Publisher(t, harness) }
func TestConsumerConforms(t *testing.T)  { conformance.Consumer(t, harness) }

func harness(testing.TB) conformance.BrokerHarness {
	broker := membroker.New()
	hanging, refused := false, ""
	var late atomic.Int64
	publisher := &membroker.Publisher{Broker: broker, Queue: "queue", Before: func(ctx context.Context, m outbox.Message) error {
		if refused != "" && m.Type == refused {
			return outbox.Ambiguous(errors.New("refused"))
		}
		time.Sleep(time.Duration(late.Load()))
		if hanging {
			<-ctx.Done()
			return outbox.TimedOut(ctx.Err())
		}
		return nil
	}}
	return conformance.BrokerHarness{
		Publisher: publisher,
		Consumer: func(testing.TB) inbox.Consumer {
			return &membroker.Consumer{Broker: broker, Queue: "queue", Concurrency: 8, Redelivery: 10 * time.Millisecond}
		},
		Left:  func(context.Context) (int, error) { return broker.Depth("queue"), nil },
		Hang:  func() func() { hanging = true; return func() { hanging = false } },
		Picky: func(word string) func() { refused = word; return func() { refused = "" } },
		Slow:  func(d time.Duration) func() { late.Store(int64(d)); return func() { late.Store(0) } },
	}
}
