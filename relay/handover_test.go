package relay_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// startLongCalls starts a worker that has a long call on each shard, with another message of the key behind it.
func (d *deployment) startLongCalls(takes time.Duration) *deployedWorker {
	d.slowKeys(takes, nil)
	for shard := range d.shards {
		key := d.keyOn(shard, "slow")
		d.send(key, key)
	}
	w := d.startWorker()
	time.Sleep(time.Second)
	return w
}

func TestRebalanceNeitherCancelsACallNorDelaysItsShard(t *testing.T) {
	for _, drain := range []time.Duration{0, 10 * time.Minute} {
		withDeployment(t, 2, func(d *deployment) {
			d.config.Drain = drain
			d.startLongCalls(2 * time.Minute)
			second := d.startWorker()
			d.serveShortMessages(2*time.Minute + 2*time.Second)
			d.wantUndisturbed()
			if n := second.shardsHeld(); n != 1 {
				d.Errorf("after the calls, the second worker has %d shards", n)
			}
		})
	}
}

func TestRebalanceDoesNotWaitForALongCall(t *testing.T) {
	for shard := range 2 {
		withDeployment(t, 2, func(d *deployment) {
			d.slowKeys(time.Hour, nil)
			d.send(d.keyOn(shard, "slow"))
			d.startWorker()
			time.Sleep(time.Minute)
			second := d.startWorker()
			time.Sleep(2 * time.Second)
			if n := second.shardsHeld(); n != 1 {
				d.Errorf("with a long call on shard %d, the second worker has %d shards", shard, n)
			}
		})
	}
}

// No shard would fall idle by itself.
func TestBusyWorkerHandsAShardOver(t *testing.T) {
	for _, takes := range []time.Duration{500 * time.Millisecond, time.Minute} {
		withDeployment(t, 2, func(d *deployment) {
			d.route.Concurrency = 32
			d.handle = func(m outbox.Message, _ int) (time.Duration, error) {
				return takes + takes*time.Duration(m.ID[15])/256, nil
			}
			for i := range 300 {
				d.send(fmt.Sprint(i))
			}
			d.startWorker()
			time.Sleep(3 * takes)
			second := d.startWorker()
			time.Sleep(2*takes + 2*time.Second)
			if n := second.shardsHeld(); n != 1 {
				d.Errorf("with calls of %v, the second worker has %d shards", takes, n)
			}
			time.Sleep(15 * takes)
			d.wantUndisturbed()
		})
	}
}

func TestBacklogOfShortMessagesIsNotHeldBackForALongCall(t *testing.T) {
	withDeployment(t, 2, func(d *deployment) {
		d.startLongCalls(time.Hour)
		d.startWorker()
		time.Sleep(5 * time.Second)
		for i := range 3000 { // 5 s for the free calls
			d.send(fmt.Sprint(i))
		}
		time.Sleep(time.Second)
		perShard := map[bool]int{}
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, m := range d.committed {
			perShard[d.shardOf(m.Key) == 0]++
		}
		if min(perShard[true], perShard[false]) < len(d.committed)/3 {
			d.Errorf("the shards have got %d and %d calls", perShard[true], perShard[false])
		}
	})
}

func TestDiscardOnASurplusShardLeavesItsCallRunning(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.startWorker()
		time.Sleep(time.Second)
		d.slowKeys(2*time.Minute, nil)
		long := d.send("slow", "slow")
		time.Sleep(time.Second)
		d.route.Topics = []string{"orders", "refunds"} // so that the first worker's quota is 0
		d.startWorker()
		time.Sleep(30 * time.Second)
		discardSeq(d.T, d.store, 2)
		d.serveShortMessages(2 * time.Minute)
		if calls := d.callsWith(long); len(calls) != 1 || calls[0].cancelled {
			d.Errorf("the long message had the calls %+v", calls)
		}
	})
}

func TestDeployWithOtherTopicsLeavesCallsRunning(t *testing.T) {
	testsize.Slow(t)
	withDeployment(t, 2, func(d *deployment) {
		d.config.Drain = 10 * time.Minute
		old := d.startLongCalls(15 * time.Minute)
		d.route.Topics = []string{"orders", "refunds"}
		d.startWorker()
		time.Sleep(11 * time.Minute)
		old.signal()
		d.serveShortMessages(4*time.Minute + 5*time.Second)
		d.wantUndisturbed()
		if err := old.stop(); err != nil {
			d.Error(err)
		}
	})
}

func TestJoiningWorkersGetTheirShareBesideABacklog(t *testing.T) {
	testsize.Slow(t)
	for _, takes := range []time.Duration{3 * time.Second, 3 * time.Minute} {
		withDeployment(t, 4, func(d *deployment) {
			d.route.Concurrency = 32
			d.handle = func(m outbox.Message, _ int) (time.Duration, error) {
				return takes + takes*time.Duration(m.ID[15])/1024, nil
			}
			for i := range 600 {
				d.send(fmt.Sprint(i))
			}
			d.startWorker()
			time.Sleep(10 * time.Second)
			for range 3 {
				d.startWorker()
			}
			time.Sleep(6 * time.Second)
			for i, w := range d.workers {
				if n := w.shardsHeld(); n != 1 {
					d.Errorf("with calls of %v, worker %d has %d shards", takes, i, n)
				}
			}
			time.Sleep(10 * takes)
			d.wantUndisturbed()
		})
	}
}

func TestResumeDoesNotWaitForALongCall(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain = 30 * time.Second // the call outlasts it, but the pause does not
		d.startLongCalls(time.Minute)
		d.store.SetPaused("orders", true)
		time.Sleep(5 * time.Second)
		d.store.SetPaused("orders", false)
		d.serveShortMessages(time.Minute)
		d.wantUndisturbed()
	})
}

// The discard replaces the lease, and the new one reads the running call's message as expired.
func TestHandoverAfterARevocationOfACallWhoseMessageHasExpired(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain = time.Hour
		d.slowKeys(time.Minute, nil)
		d.sendWith(func(m *outbox.Message) { m.Expires = time.Now().Add(5 * time.Second) }, "slow", "slow")
		old := d.startWorker()
		time.Sleep(10 * time.Second)
		discardSeq(d.T, d.store, 2)
		d.leaveToNext(old)
		d.serveShortMessages(time.Minute)
		if parked := parkedAs(d.store); parked != "2 discarded" {
			d.Errorf("parked: %s", parked)
		}
	})
}

// Parking the messages, undoing that and recording the results each take longer than a lease.
func TestHandoverOfManyCallsOnASlowStore(t *testing.T) {
	testsize.Slow(t)
	for name, outage := range map[string]time.Duration{"completed": 0, "interrupted": 2 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withDeployment(t, 1, func(d *deployment) {
				const calls = 400
				d.config.Drain = time.Hour
				d.route.Concurrency = calls
				d.slowKeys(70*time.Second, nil)
				for i := range calls {
					d.send(fmt.Sprint("slow-", i))
				}
				old := d.startWorker()
				time.Sleep(time.Second)
				old.slow.Store(true)
				next := d.startWorker()
				old.signal()
				time.Sleep(8 * time.Second)
				old.dead.Store(outage > 0)
				time.Sleep(outage)
				old.dead.Store(false)
				time.Sleep(55 * time.Second)
				if next.shardsHeld() != 1 {
					d.Error("the shard was not handed over during the calls")
				}
				time.Sleep(30 * time.Second)
				d.wantUndisturbed()
			})
		})
	}
}

func TestAcquiredShardIsReadBesideALongCallInATinyMemory(t *testing.T) {
	withDeployment(t, 2, func(d *deployment) {
		d.config.Drain, d.config.Limits.InFlightBytes = time.Hour, 2048
		d.slowKeys(time.Minute, nil)
		old := d.startWorker()
		d.startWorker()
		time.Sleep(5 * time.Second)
		d.send(d.keyOn(0, "slow"), d.keyOn(1, "slow"))
		time.Sleep(5 * time.Second)
		old.signal()
		d.serveShortMessages(10 * time.Second)
	})
}
