package relay_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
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

// A late commit of the key comes first in the new lease, in front of the running message.
func TestBatchTakesNoRunningMessageAlong(t *testing.T) {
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
		if calls, parked := len(d.callsWith(id)), parkedAs(d.store); calls != 1 || parked != "0 blocked, 1 failed, 2 discarded" {
			d.Errorf("%d calls, and parked %q", calls, parked)
		}
	})
}

func TestStopRecordsASuccessAfterARevocationInASlowStore(t *testing.T) {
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

// The new lease gets the parked messages one at a time, for longer than a lease.
func TestRevocationRepeatsNoSuccessBehindParkedMessages(t *testing.T) {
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
