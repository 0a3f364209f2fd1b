package relay_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/broker/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/memstore"
)

// The last message has overtaken a backlog that is larger than the memory. A discard revokes the lease during its call.
func TestStopRecordsAnAcknowledgementBehindABacklog(t *testing.T) {
	for name, stopAfter := range map[string]time.Duration{"during the call": 0, "after the call": time.Second + time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				backlog := testsize.Pick(2000, 200_000)
				for range backlog {
					enqueue(t, store, outbox.Message{Topic: "hot", Key: "hot"})
				}
				enqueue(t, store, outbox.Message{Topic: "quiet", Key: "last"})
				var calls atomic.Int32
				called := make(chan struct{}, 2)
				publisher := &membroker.Publisher{Broker: membroker.New()}
				publisher.Before = func(_ context.Context, m outbox.Message) error {
					if m.Topic == "hot" {
						time.Sleep(300 * time.Millisecond)
						return nil
					}
					calls.Add(1)
					called <- struct{}{}
					time.Sleep(time.Second)
					return nil
				}
				config := relay.Config{
					Store: store, Limits: relay.Limits{InFlightMessages: 40},
					Routes: []relay.Route{{Name: "orders", Topics: []string{"**"}, Publisher: publisher}},
				}
				_, stop := start(t, config)
				<-called
				enqueue(t, store, outbox.Message{Topic: "quiet", Key: "last"})
				go discardSeq(t, store, int64(backlog+2))
				time.Sleep(stopAfter)
				synctest.Wait()
				if err := stop(); err != nil {
					t.Error(err)
				}
				_, stop = start(t, config)
				time.Sleep(time.Minute)
				if err := stop(); err != nil || calls.Load() != 1 {
					t.Errorf("%d calls, and the next relay returns %v", calls.Load(), err)
				}
			})
		})
	}
}

// A late commit of the key comes first in the new lease, so the inherited message follows it.
func TestBatchTakesNoInheritedMessageAlong(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.batchSize, d.route.Concurrency = 5, 1
		d.slowKeys(10*time.Second, outbox.Permanent(errTest))
		late := d.store.Begin()
		if err := outbox.NewWriter(d.store).Enqueue(d.Context(), late, message("slow", 0)); err != nil {
			d.Fatal(err)
		}
		id := d.send("slow")
		d.startWorker()
		time.Sleep(time.Second)
		if err := late.Commit(); err != nil {
			d.Fatal(err)
		}
		d.send("other")
		discardSeq(d.T, d.store, 3)
		time.Sleep(time.Minute)
		if calls, parked := len(d.callsWith(id)), parkedAs(d.store); calls != 1 || parked != "1 failed, 2 discarded" {
			d.Errorf("%d calls, and parked %q", calls, parked)
		}
	})
}

func TestStopWaitsForASlowReadOfAnInheritedSuccess(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.slowKeys(2*time.Second, nil)
		d.send("slow", "slow")
		w := d.startWorker()
		time.Sleep(time.Second)
		w.locked.Store(true)
		discardSeq(d.T, d.store, 2)
		time.Sleep(2 * time.Second)
		if err := w.stop(); err != nil {
			d.Error(err)
		}
	})
}

// The search for the inherited message does not wait for room, and the store is slow to park scheduled messages.
func TestSearchKeepsNoScheduledMessagesInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, scheduled = 40, 500
		store := memstore.New(memstore.Options{Shards: 1})
		publisher := &membroker.Publisher{Broker: membroker.New(), Before: func(context.Context, outbox.Message) error {
			time.Sleep(2 * time.Second)
			return nil
		}}
		enqueue(t, store, outbox.Message{Topic: "orders", Key: "k"})
		r, stop := start(t, relay.Config{
			Store: &slowStore{store, 5 * time.Millisecond}, Limits: relay.Limits{InFlightMessages: limit},
			Routes: []relay.Route{orders(publisher)},
		})
		time.Sleep(time.Second)
		stopped := make(chan error, 1)
		go func() { stopped <- stop() }()
		synctest.Wait()
		enqueue(t, store, outbox.Message{Topic: "orders", Key: "k"})
		for range scheduled {
			enqueue(t, store, outbox.Message{Topic: "orders", NotBefore: time.Now().Add(time.Hour)})
		}
		go discardSeq(t, store, 2)
		most := 0
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			synctest.Wait()
			most = max(most, r.Stats().Routes[0].InFlight)
		}
		if err := <-stopped; err != nil || most > limit {
			t.Errorf("%d messages were in flight, and the stop returns %v", most, err)
		}
	})
}

// The new lease gets the parked messages one at a time, for longer than a lease, so each settle leaves its memory empty.
func TestInheritedSuccessWaitsBehindParkedMessages(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		dueIn := func(wait time.Duration) func(*outbox.Message) {
			return func(m *outbox.Message) { m.NotBefore = time.Now().Add(wait) }
		}
		const backlog = 80
		d.slowKeys(3*time.Second, nil)
		d.sendWith(dueIn(time.Second), slices.Repeat([]string{"slow-backlog"}, backlog)...)
		d.sendWith(dueIn(2*time.Second), "slow-last")
		w := d.startWorker()
		time.Sleep(2500 * time.Millisecond)
		d.send("slow-last")
		time.Sleep(100 * time.Millisecond)
		w.lagging.Store(true)
		discardSeq(d.T, d.store, backlog+2)
		time.Sleep(2 * time.Minute)
		if stats := w.relay.Stats().Routes[0]; stats.DuplicatesPossible != 0 || stats.Sent != backlog+1 {
			d.Errorf("%d messages were sent, and %d successes were forgotten", stats.Sent, stats.DuplicatesPossible)
		}
	})
}

// The call fails before the worker has noticed its discard, so the message of that failure never comes again.
func TestStopIgnoresAnOldInheritedFailure(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.slowKeys(1200*time.Millisecond, outbox.Retryable(errTest))
		d.send("slow")
		w := d.startWorker()
		time.Sleep(time.Second)
		discardSeq(d.T, d.store, 1)
		time.Sleep(time.Minute)
		for i := range 100 {
			due := time.Now().Add(time.Duration(i+1) * time.Second / 2)
			d.sendWith(func(m *outbox.Message) { m.NotBefore = due }, "scheduled")
		}
		time.Sleep(10*time.Second + time.Second/4)
		began := time.Now()
		if err := w.stop(); err != nil || time.Since(began) > time.Second {
			d.Errorf("the stop returns %v after %v", err, time.Since(began))
		}
	})
}
