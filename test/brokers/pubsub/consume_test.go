package pubsub_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/grpc/codes"

	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func (r *rig) stream() *brokertest.Stream {
	return &brokertest.Stream{
		Name: "mail", Addr: r.Addr, Publisher: r.orders(),
		Left: func() (int, error) { return r.Left("orders"), nil },
		Consumer: func(s brokertest.Settings) inbox.Consumer {
			cfg := pubsubbroker.ConsumerConfig{RetryInitial: s.RetryInitial, Logger: s.Logger}
			if s.Addr != "" {
				cfg.Client = r.connect(s.Addr)
			}
			return r.consumer(cfg)
		},
	}
}

func TestAFailureHoldsItsKey(t *testing.T) {
	t.Parallel()
	brokertest.FailureHoldsItsKey(t, newRig(t).stream())
}

func TestAnOutageIsTwoLines(t *testing.T) {
	t.Parallel()
	brokertest.OutageInTheLog(t, newRig(t).stream())
}

func TestCopiesHaveOneEffect(t *testing.T) {
	t.Parallel()
	r, msgs := newRig(t), brokertest.Orders(t, 30)
	brokertest.Publish(t, r.orders(), slices.Concat(msgs, msgs)...)
	brokertest.CopiesHaveOneEffect(t, r.stream(), msgs, 60)
}

// A dead letter stays in the subscription until a topic keeps it. Then it says why it failed, and
// can be read as the message that it was.
func TestDeadLetters(t *testing.T) {
	t.Parallel()
	r, msgs := newRig(t), brokertest.Orders(t, 1)
	msgs[0].Headers = map[string]string{"a": "b"}
	brokertest.Publish(t, r.orders(), msgs...)
	var log brokertest.Log
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{MaxDeliveries: 3, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		return errors.New("never" + strings.Repeat("é", 2000))
	})
	brokertest.Until(t, "the topic is missed", func() bool { return log.Has("NotFound") && log.Has("alarm=true") })
	must(t, r.Topic(t.Context(), "mail.dead", 10))
	brokertest.Until(t, "its subscription is missed", func() bool { return log.Has("would drop dead letters") })
	if r.Left("orders") != 1 || len(r.Messages("mail.dead")) != 0 {
		t.Fatal("the message is gone")
	}
	must(t, r.Subscribe(t.Context(), "mail.dead", 10, "dead"))
	r.allHandled()
	seen.Each(t, msgs, 3)
	a := r.Messages("mail.dead")[0].Attributes
	if !strings.HasPrefix(a["postrider-error"], "neveré") || a["postrider-deliveries"] != "3" || a["postrider-source"] != "projects/shop/subscriptions/mail" {
		t.Errorf("the dead letter has %.40q", a)
	}
	got := brokertest.Drain(t, r.consumer(pubsubbroker.ConsumerConfig{Subscription: "dead"}), func() int { return r.Left("mail.dead") })
	if len(got) != 1 || got[0].ID != msgs[0].ID || len(got[0].Headers) != 1 {
		t.Errorf("the dead letters are %+v", got)
	}
}

func TestMessagesOfOtherProgramsKeepTheirID(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, 1)
	for range 2 {
		must(t, r.put(t.Context(), &pubsubpb.PubsubMessage{Data: []byte("hello"), OrderingKey: "k", Attributes: map[string]string{"a": "b"}}))
	}
	// Pub/Sub will never take these acknowledgements, so the consumer must not repeat them for ever.
	end := r.refuse("Acknowledge", codes.InvalidArgument, "expired")
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{}), seen.Handle)
	brokertest.Until(t, "the first one comes again", func() bool { return seen.Total() >= 2 })
	end()
	r.allHandled()
	got := seen.Order()
	if m := got[0]; seen.Distinct() != 2 || got[1].ID != m.ID || m.Key != "k" || m.Topic != "mail" || m.Headers["a"] != "b" {
		t.Errorf("%+v", got)
	}
}

// The claim runs out while the handler works. The message is not handled beside itself, and its
// newest id acknowledges it.
func TestAMessageComesAgainWhileItIsHandled(t *testing.T) {
	t.Parallel()
	r, msgs := newRigWith(t, 1), brokertest.Orders(t, 1)
	msgs[0].Key = ""
	brokertest.Publish(t, r.orders(), msgs...)
	mend := r.refuse("ModifyAckDeadline", codes.Unavailable, "away")
	var seen brokertest.Tally
	release := make(chan struct{})
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "it comes again", func() bool { return r.Messages("orders")[0].Deliveries > 1 })
	mend()
	brokertest.Until(t, "the new delivery is claimed", func() bool {
		m := r.Messages("orders")[0]
		return len(m.Modacks) > 0 && !strings.HasSuffix(m.Modacks[len(m.Modacks)-1].AckID, ":1")
	})
	seen.Each(t, msgs, 1)
	close(release)
	r.allHandled()
}

func TestAStopGivesBackAndReportsWhatComesAgain(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, 600)
	brokertest.Publish(t, r.orders(), brokertest.Orders(t, 10)...)
	r.refuse("Acknowledge", codes.Unavailable, "away")
	ctx, stop := context.WithCancel(t.Context())
	var handled atomic.Int32
	err := r.consumer(pubsubbroker.ConsumerConfig{Handlers: 1, StopTimeout: 100 * time.Millisecond}).Consume(ctx, func(context.Context, outbox.Message) error {
		handled.Add(1)
		stop()
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), `1 handled messages that subscription "mail"`) || handled.Load() != 1 {
		t.Errorf("%d were handled: %v", handled.Load(), err)
	}
	r.refuse("", codes.OK, "")
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{}), seen.Handle)
	brokertest.Until(t, "the others come before their deadline", func() bool { return seen.Distinct() == 9 })
}

func TestAMissingSubscriptionIsAnAlarm(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var log brokertest.Log
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{Subscription: "later", Logger: log.Logger()}), seen.Handle)
	brokertest.Until(t, "the log says so", func() bool { return log.Has("alarm=true") && log.Has("subscription=later") })
	must(t, r.Subscribe(t.Context(), "orders", 10, "later"))
	brokertest.Publish(t, r.orders(), brokertest.Orders(t, 1)...)
	brokertest.Until(t, "the message comes", func() bool { return seen.Total() == 1 })
}
