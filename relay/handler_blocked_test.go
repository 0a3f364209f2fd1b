package relay_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestBlockedProcessKeepsItsKeysAndHandsItsShardsOver(t *testing.T) {
	for _, timeout := range []time.Duration{0, 10 * time.Minute} {
		withDeployment(t, 2, func(d *deployment) {
			d.timeout = timeout
			blocked := d.startLongCalls(2 * time.Minute)
			blocked.blocked.Store(true)
			other := d.startWorker()
			d.serveShortMessages(2 * time.Minute)
			if n := other.shardsHeld(); n != 2 {
				d.Errorf("the other worker has %d shards, want both", n)
			}
			blocked.blocked.Store(false)
			d.serveShortMessages(10 * time.Second)
			d.wantUndisturbed()
			if n := blocked.shardsHeld(); n != 1 {
				d.Errorf("after resuming, the worker has %d shards, want its share", n)
			}
		})
	}
}

func TestBlockedProcessLosesAKeyAfterItsTimeout(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.timeout = time.Minute
		d.slowKeys(time.Hour, nil)
		id := d.send("slow", "slow")
		blocked := d.startWorker()
		time.Sleep(time.Second)
		blocked.blocked.Store(true)
		d.startWorker()
		timedOut := d.callsWith(id)[0].began.Add(d.timeout)
		d.wantSecondCall(id, timedOut, timedOut.Add(lease+2*time.Second))
	})
}

// A relay counts no crash for its own call, so such a message would otherwise be tried for ever.
func TestOnlyWorkerSpendsAnAttemptAfterItWasBlocked(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.timeout = time.Minute
		d.slowKeys(5*time.Minute, outbox.Retryable(errTest))
		id := d.send("slow")
		w := d.startWorker()
		time.Sleep(time.Second)
		w.blocked.Store(true)
		time.Sleep(5 * time.Minute)
		w.blocked.Store(false)
		time.Sleep(lease)
		if calls := d.callsWith(id); len(calls) != 2 || calls[1].attempt.Number != 2 {
			d.Errorf("the calls are %+v, want a second attempt", calls)
		}
	})
}
