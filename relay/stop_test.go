package relay_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestADeployWithoutOptionsRepeatsNoCallOfUpTo23Seconds(t *testing.T) {
	for _, lease := range []time.Duration{0, 3 * time.Second} {
		for _, overlaps := range []bool{true, false} {
			t.Run(fmt.Sprintf("lease %v, overlap %t", lease, overlaps), func(t *testing.T) {
				withDeployment(t, 2, func(d *deployment) {
					d.config.Lease = lease
					d.slowKeys(23*time.Second, nil)
					old := d.startWorker()
					time.Sleep(time.Second)
					d.send("slow", "slow", "quick")
					time.Sleep(time.Second)
					if overlaps {
						d.startWorker()
					}
					if err := old.stop(); err != nil {
						t.Error(err)
					}
					if !overlaps {
						d.startWorker()
					}
					time.Sleep(5 * time.Second)
					d.wantUndisturbed()
				})
			})
		}
	}
}

func TestAStopWithoutOptionsEndsWithin28Seconds(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.slowKeys(time.Hour, nil)
		w := d.startWorker()
		d.send("slow")
		time.Sleep(time.Second)
		began := time.Now()
		_ = w.stop() // the call may have taken effect
		if took := time.Since(began); took < 23*time.Second || took > 28*time.Second {
			t.Errorf("the stop took %v", took)
		}
	})
}

// Docker kills a container 10 s after its signal, and starts the next only then.
func TestKillsDuringStopsUseNoAttemptAndDelayNoOtherKey(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.route.Retry.MaxAttempts = 1
		const deploys = 5
		d.handle = func(m outbox.Message, nth int) (time.Duration, error) {
			if m.Key == "slow" && nth <= deploys {
				return 5 * time.Minute, nil
			}
			return 0, nil
		}
		w := d.startWorker()
		slow := d.send("slow", "slow")
		for range deploys {
			time.Sleep(30 * time.Second)
			w.signal()
			time.Sleep(10 * time.Second)
			w.kill()
			w = d.startWorker()
			d.serveShortMessages(time.Second)
		}
		time.Sleep(30 * time.Second)
		calls := d.callsWith(slow)
		if len(calls) != deploys+1 || !d.hasCommitted(slow) || calls[deploys].attempt.Number != 1 {
			t.Errorf("after %d calls, these are parked: %s", len(calls), parkedAs(d.store))
		}
	})
}
