package redis_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// dead is a consumer that was given n entries and is not heard of again.
func (r *rig) dead(stream, name string, n int) []redis.XMessage {
	r.t.Helper()
	if err := r.admin.XGroupCreateMkStream(r.t.Context(), stream, group, "0").Err(); err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP") {
		r.t.Fatal(err)
	}
	streams, err := r.admin.XReadGroup(r.t.Context(), &redis.XReadGroupArgs{Group: group, Consumer: name, Streams: []string{stream, ">"}, Count: int64(n), Block: -1}).Result()
	if err != nil || len(streams[0].Messages) != n {
		r.t.Fatalf("%v: %v", streams, err)
	}
	return streams[0].Messages
}

func (r *rig) consumers(stream string) (names []string) {
	r.t.Helper()
	all, err := r.admin.XInfoConsumers(r.t.Context(), stream, group).Result()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, c := range all {
		names = append(names, c.Name)
	}
	return names
}

// What a consumer had that died is taken by others, its deliveries go on being counted,
// and its name is forgotten.
func TestConsumerDied(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 250)
	brokertest.Publish(t, r.to(stream), msgs...)
	r.dead(stream, "dead", 121)
	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: time.Second, MaxDeliveries: 3, ForgetConsumers: 2 * time.Second}), seen.Failing(msgs, "never"))
	brokertest.Until(t, "three dead letters, and nothing is left", func() bool { return len(r.entries(stream+":dead")) == 3 && r.mustLeft(stream) == 0 })
	seen.Each(t, append(msgs[:3:3], msgs[6:]...), 1)
	seen.Each(t, msgs[3:4], 2) // and once by the one that died
	brokertest.Until(t, "the dead consumer is forgotten", func() bool { return !slices.Contains(r.consumers(stream), "dead") })
	if names := r.consumers(stream); len(names) != 1 {
		t.Errorf("consumers %v, want the one that lives", names)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	if names := r.consumers(stream); len(names) != 0 {
		t.Errorf("%v has not left", names)
	}
}

// A consumer that has something pending is not forgotten, since Redis would drop that.
func TestPendingIsNotForgotten(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 5)
	brokertest.Publish(t, r.to(stream), msgs...)
	r.dead(stream, "busy", 2)
	r.do("xgroup", "createconsumer", stream, group, "idle")
	var seen brokertest.Tally
	brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: time.Hour, ForgetConsumers: time.Second}), seen.Handle)
	brokertest.Until(t, "the idle one is forgotten", func() bool { return !slices.Contains(r.consumers(stream), "idle") })
	if !slices.Contains(r.consumers(stream), "busy") || r.mustLeft(stream) != 2 {
		t.Errorf("consumers %v, and %d are left", r.consumers(stream), r.mustLeft(stream))
	}
}

// What waits to be handled again when the stop comes is given back, with its deliveries.
func TestStopWhileWaiting(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 1)
	brokertest.Publish(t, r.to(stream), msgs...)
	var seen brokertest.Tally
	fail := func(_ context.Context, m outbox.Message) error { seen.Note(m); return errors.New("no") }
	cfg := redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: time.Hour, MaxDeliveries: 3, RetryInitial: time.Hour, RetryMax: time.Hour}
	for i := range 3 {
		stop := brokertest.Consume(t, r.consumer(cfg), fail)
		brokertest.Until(t, "it is handled once more", func() bool { return seen.Total() == i+1 })
		if i == 2 {
			brokertest.Until(t, "it is dead", func() bool { return r.mustLeft(stream) == 0 })
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	}
	if dead := r.entries(stream + ":dead"); len(dead) != 1 || dead[0].Values["postrider-deliveries"] != "3" {
		t.Errorf("%v", dead)
	}
}

// A Redis that stands still now and then, so that a claim arrives late and the next one
// soon after it, takes nothing from a consumer.
func TestClaimIsLate(t *testing.T) {
	t.Parallel()
	r := ownRig(t, redisserver.Options{})
	stream, msgs := r.stream(), brokertest.Orders(t, 5)
	for i := range msgs {
		msgs[i].Key = "one"
	}
	brokertest.Publish(t, r.to(stream), msgs...)
	var log brokertest.Log
	var seen brokertest.Tally
	release := make(chan struct{})
	brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: time.Second, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		if seen.Note(m); seen.Total() == 1 {
			<-release
			return errors.New("again") // whose delivery is counted with a claim, too
		}
		return nil
	})
	brokertest.Until(t, "all are in hand", func() bool {
		return seen.Total() == 1 && r.admin.XPending(t.Context(), stream, group).Val().Count == int64(len(msgs))
	})
	for range 10 {
		r.do("client", "pause", 400, "all")
		r.do("ping") // waits for its end
	}
	close(release)
	brokertest.Until(t, "all are done", func() bool { return r.mustLeft(stream) == 0 })
	if log.Has("another consumer has taken over") {
		t.Errorf("%s", log.String())
	}
	if order := seen.Order(); len(order) != 1+len(msgs) || !slices.EqualFunc(order[1:], msgs, func(a, b outbox.Message) bool { return a.ID == b.ID }) {
		t.Errorf("they came as %v", order)
	}
}

// A consumer that could not reach Redis for longer than ClaimTimeout has lost what it had
// to another one, knows, and does not take it back.
func TestClaimIsLost(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, way := r.stream(), brokertest.NewProxy(t, r.server.Addr())
	msgs := brokertest.Orders(t, 3)
	brokertest.Publish(t, r.to(stream), msgs...)
	var log brokertest.Log
	var one, other brokertest.Tally
	release := make(chan struct{})
	cfg := redisbroker.ConsumerConfig{Client: r.client(way.Listen), Stream: stream, Handlers: 1, Prefetch: 3, ClaimTimeout: time.Second, Logger: log.Logger()}
	stop := brokertest.Consume(t, r.consumer(cfg), func(_ context.Context, m outbox.Message) error {
		one.Note(m)
		<-release
		return nil
	})
	brokertest.Until(t, "all are in hand", func() bool {
		return one.Total() == 1 && r.admin.XPending(t.Context(), stream, group).Val().Count == 3
	})
	way.Stop()
	cfg.Client, cfg.Handlers, cfg.Logger = nil, 3, nil
	slow := make(chan struct{})
	brokertest.Consume(t, r.consumer(cfg), func(_ context.Context, m outbox.Message) error { other.Note(m); <-slow; return nil })
	brokertest.Until(t, "the other one has them", func() bool { return other.Total() == len(msgs) })
	taken := r.admin.XPendingExt(t.Context(), &redis.XPendingExtArgs{Stream: stream, Group: group, Start: "-", End: "+", Count: 1}).Val()[0].Consumer
	if err := way.Start(); err != nil {
		t.Fatal(err)
	}
	brokertest.Until(t, "the first one knows", func() bool { return log.Has("another consumer has taken over") })
	steady := time.NewTimer(1500 * time.Millisecond)
	<-steady.C
	pending := r.admin.XPendingExt(t.Context(), &redis.XPendingExtArgs{Stream: stream, Group: group, Start: "-", End: "+", Count: 9}).Val()
	if len(pending) != 3 || pending[0].Consumer != taken || pending[1].Consumer != taken || pending[2].Consumer != taken {
		t.Errorf("the other one, %s, has lost them again: %v", taken, pending)
	}
	close(slow)
	close(release)
	brokertest.Until(t, "all are done", func() bool { return r.mustLeft(stream) == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	if n := one.Total(); n != 1 { // the others had not begun
		t.Errorf("the first one handled %d messages", n)
	}
	other.Each(t, msgs, 1)
}

// Entries that are deleted while they are pending are skipped, with a word in the log.
func TestTrimmedWhilePending(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	msgs := brokertest.Orders(t, 10)
	last := r.to(stream).Publish(t.Context(), msgs)[9].BrokerID
	taken := r.dead(stream, "dead", 4)
	r.do("xdel", stream, taken[1].ID, taken[2].ID)
	var log brokertest.Log
	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Stream: stream, ClaimTimeout: time.Second, RetryInitial: 500 * time.Millisecond, Logger: log.Logger()}), func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		if m.ID != msgs[9].ID {
			return nil
		}
		r.do("xdel", stream, last) // before it is handled again
		return errors.New("not yet")
	})
	brokertest.Until(t, "nothing is pending", func() bool {
		p := r.admin.XPending(t.Context(), stream, group)
		return p.Err() == nil && p.Val().Count == 0 && strings.Count(log.String(), "an entry was deleted, or trimmed") == 3
	})
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, slices.Concat(msgs[:1], msgs[3:]), 1)
	seen.Each(t, msgs[1:3], 0)
}
