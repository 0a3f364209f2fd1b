package nats_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/natsserver"
)

// The stream is deleted, or its durable consumer.
func TestDeletedWhileConsuming(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	var log brokertest.Log
	var seen brokertest.Tally
	p := r.to(stream)
	stop := brokertest.Consume(t, r.consumer(natsbroker.ConsumerConfig{Stream: stream, Logger: log.Logger()}), seen.Handle)
	drained := func(msgs []outbox.Message) {
		t.Helper()
		brokertest.Publish(t, p, msgs...)
		brokertest.Until(t, "all are handled", func() bool { return seen.Times(msgs[0]) > 0 && r.mustLeft(stream) == 0 })
	}
	one, two, three := brokertest.Orders(t, 3), brokertest.Orders(t, 3), brokertest.Orders(t, 3)
	drained(one)
	r.delete(stream)
	brokertest.Until(t, "the log says so", says(&log, "stream not found"))
	r.create(streamConfig(stream, stream))
	drained(two)
	seen.Each(t, two, 1)
	if err := r.js.DeleteConsumer(t.Context(), stream, group); err != nil {
		t.Fatal(err)
	}
	drained(three)
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, one, 1)
	seen.Each(t, two, 2) // everything that is in the stream comes again
	seen.Each(t, three, 1)
	if !strings.Contains(log.String(), "the durable consumer was missing") || !strings.Contains(log.String(), "alarm=true") {
		t.Error(log.String())
	}
}

// What a consumer had that died comes to others.
func TestConsumerDied(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	msgs := brokertest.Orders(t, 50)
	brokertest.Publish(t, r.to(stream), msgs...)
	dead, err := r.js.CreateConsumer(t.Context(), stream, jetstream.ConsumerConfig{Durable: group, AckWait: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := dead.Fetch(20)
	if err != nil {
		t.Fatal(err)
	}
	for range batch.Messages() {
	}
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(natsbroker.ConsumerConfig{Stream: stream}), seen.Handle)
	brokertest.Until(t, "all are handled", func() bool { return r.mustLeft(stream) == 0 })
	seen.Each(t, msgs, 1)
}

// A consumer that could not reach the server for longer than its claim lasts does not
// begin with what others have by now.
func TestClaimIsLost(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, way := r.stream(nil), r.proxy()
	msgs := brokertest.Orders(t, 3)
	brokertest.Publish(t, r.to(stream), msgs...)
	var log brokertest.Log
	var one, other brokertest.Tally
	release := make(chan struct{})
	cfg := natsbroker.ConsumerConfig{Server: r.at(way.Listen), Stream: stream, Handlers: 1, Prefetch: 3, ClaimTimeout: time.Second, Logger: log.Logger()}
	stop := brokertest.Consume(t, r.consumer(cfg), func(_ context.Context, m outbox.Message) error {
		one.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "all are in hand", func() bool { return one.Total() == 1 && r.held(stream) == 3 })
	defer func() {
		if t.Failed() {
			t.Log(one.Total(), other.Total(), log.String())
		}
	}()
	way.Stop()
	cfg.Server, cfg.Handlers, cfg.Logger = natsbroker.Server{}, 3, nil
	brokertest.Consume(t, r.consumer(cfg), other.Handle)
	brokertest.Until(t, "the other one has handled them", func() bool { return other.Total() == len(msgs) && r.mustLeft(stream) == 0 })
	close(release)
	brokertest.Until(t, "the first one knows", says(&log, "another consumer has taken over"))
	if err := way.Start(); err != nil {
		t.Fatal(err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	if n := one.Total(); n != 1 { // the others had not begun
		t.Errorf("the first one handled %d messages", n)
	}
	other.Each(t, msgs, 1)
}

// A server that crashed may have forgotten what it had delivered. Then it ignores the
// acknowledgements, until it has delivered the messages again.
func TestServerForgetsItsDeliveries(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{})
	stream := r.stream(nil)
	msgs := brokertest.Orders(t, 20)
	brokertest.Publish(t, r.to(stream), msgs...)
	var seen brokertest.Tally
	release := make(chan struct{})
	stop := brokertest.Consume(t, r.consumer(natsbroker.ConsumerConfig{Stream: stream, Handlers: 5, Prefetch: 5}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "five are being handled", func() bool { return seen.Total() == 5 })
	r.server.Kill()
	if err := r.server.Forget(stream, group); err != nil {
		t.Fatal(err)
	}
	close(release)
	if err := r.server.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	brokertest.Until(t, "all are handled", func() bool { n, err := r.left(t.Context(), stream); return err == nil && n == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, msgs, 1)
}
