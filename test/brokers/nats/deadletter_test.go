package nats_test

import (
	"context"
	"errors"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// A stream with the retention interest acknowledges a dead letter and drops it, until it has a consumer.
func TestADeadLetterWaitsForAStreamThatKeepsIt(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, dead, msgs := r.stream(nil), r.name("dead"), brokertest.Orders(t, 1)
	r.create(jetstream.StreamConfig{Name: dead, Subjects: []string{dead}, Retention: jetstream.InterestPolicy})
	brokertest.Publish(t, r.to(stream), msgs...)
	var log brokertest.Log
	brokertest.Consume(t, r.consumer(natsbroker.ConsumerConfig{Stream: stream, DeadLetters: dead, Logger: log.Logger()}), func(context.Context, outbox.Message) error {
		return outbox.Permanent(errors.New("never"))
	})
	brokertest.Until(t, "the handler fails", says(&log, "never"))
	brokertest.Until(t, "the consumer decides", func() bool { return log.Has("would drop dead letters") || r.mustLeft(stream) == 0 })
	if r.mustLeft(stream) != 1 || !log.Has("alarm=true") {
		t.Fatal("the message is gone, or there is no alarm")
	}
	if _, err := r.js.CreateConsumer(t.Context(), dead, jetstream.ConsumerConfig{Durable: "operator"}); err != nil {
		t.Fatal(err)
	}
	brokertest.Until(t, "it is acknowledged", func() bool { return r.mustLeft(stream) == 0 })
	r.once(dead, msgs...)
}

// The stream of the dead letters drops duplicates. What two groups or two streams give up on is no duplicate.
func TestEachGroupAndStreamHasItsOwnDeadLetters(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dead, msgs := r.name("dead"), brokertest.Orders(t, 2)
	r.create(streamConfig(dead, dead))
	want := 0
	for _, stream := range []string{r.stream(nil), r.stream(nil)} {
		brokertest.Publish(t, r.to(stream), msgs...)
		for _, name := range []string{"billing", "mail"} {
			c := r.consumer(natsbroker.ConsumerConfig{Stream: stream, Group: name, DeadLetters: dead})
			brokertest.Consume(t, c, func(context.Context, outbox.Message) error { return outbox.Permanent(errors.New("never")) })
			brokertest.Until(t, "the group has acknowledged all messages", func() bool {
				state, err := r.js.Consumer(t.Context(), stream, name)
				return err == nil && state.CachedInfo().AckFloor.Stream == uint64(len(msgs))
			})
			want += len(msgs)
			if got := len(r.messages(dead)); got != want {
				t.Fatalf("%d dead letters after group %s of %s, want %d", got, name, stream, want)
			}
		}
	}
}
