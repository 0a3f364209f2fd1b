package relay_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// After deaths messages are tried alone, one at a time. One whose destination goes away
// before it is sent, at whatever moment, does not keep those to other destinations
// waiting for as long as it is away.
func TestTrialWhoseDestinationGoesAway(t *testing.T) {
	for after := time.Millisecond; after < 50*time.Millisecond; after += 2 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) { trialWithout(t, after) })
	}
}

func trialWithout(t *testing.T, after time.Duration) {
	inner, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
	write := func(topic string, n int) {
		for i := range n {
			enqueue(t, inner, outbox.Message{Topic: topic, Key: fmt.Sprint(topic, " ", i)})
		}
	}
	write("q-well", 2)
	write("q-away", 1)
	write("q-well", 10)
	for born := range 2 {
		store, dead := &faultyStore{Store: inner}, new(atomic.Bool)
		dies := &membroker.Publisher{Broker: broker, Before: func(context.Context, outbox.Message) error {
			store.die()
			dead.Store(true)
			return outbox.Unavailable(errAway)
		}}
		_, stop := start(t, relay.Config{Store: store, Owner: fmt.Sprint("relay-", born), Lease: time.Second, Routes: []relay.Route{queues(mortal{dies, dead})}})
		time.Sleep(2 * time.Second)
		_ = stop() // it is dead
		time.Sleep(2 * time.Second)
	}
	for i := range 10 { // of which no relay has died
		enqueue(t, inner, outbox.Message{Topic: "q-away", Key: fmt.Sprint("new ", i)})
	}
	store := &faultyStore{Store: inner, settle: func() { time.Sleep(50 * time.Millisecond) }}
	_, stop := start(t, relay.Config{Store: store, Owner: "relay", Routes: []relay.Route{queues(&membroker.Publisher{Broker: broker, Before: func(_ context.Context, m outbox.Message) error {
		if m.Topic == "q-away" {
			time.Sleep(after)
			return outbox.Unavailable(errAway)
		}
		return nil
	}})}})
	time.Sleep(time.Minute)
	if n := len(broker.Messages("q-well")); n != 12 {
		t.Errorf("away after %v: %d of 12 messages have come to a destination that is well", after, n)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
