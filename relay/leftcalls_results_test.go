package relay_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// leaveToNext stops a worker while another can take its shard.
func (d *deployment) leaveToNext(old *deployedWorker) {
	d.startWorker()
	old.signal()
	time.Sleep(5 * time.Second)
}

func TestLeftCallRecordsItsFailure(t *testing.T) {
	for onFailure, want := range map[relay.OnFailure]string{relay.Release: "1 failed", relay.Hold: "1 failed, 2 blocked"} {
		withDeployment(t, 1, func(d *deployment) {
			d.config.Drain, d.route.OnFailure = time.Hour, onFailure
			d.slowKeys(time.Minute, outbox.Permanent(errTest))
			id := d.send("slow", "slow")
			old := d.startWorker()
			time.Sleep(time.Second)
			d.leaveToNext(old)
			time.Sleep(time.Minute)
			if calls, parked := len(d.callsWith(id)), parkedAs(d.store); calls != 1 || parked != want {
				d.Errorf("%d calls, and parked %q; want %q", calls, parked, want)
			}
		})
	}
}

// The messages expire during the call, so only their rows can tell that they were sent.
func TestLeftBatchRecordsAllItsMessages(t *testing.T) {
	for _, order := range []relay.Order{relay.OrderKey, relay.OrderNone} {
		withDeployment(t, 1, func(d *deployment) {
			d.config.Drain, d.batchSize, d.route.Concurrency, d.route.Order = time.Hour, 10, 1, order
			d.slowKeys(time.Minute, nil)
			id := d.sendWith(func(m *outbox.Message) { m.Expires = time.Now().Add(30 * time.Second) }, "slow", "slow", "slow")
			old := d.startWorker()
			time.Sleep(time.Second)
			d.leaveToNext(old)
			time.Sleep(time.Minute)
			if n := len(d.callsWith(id)[0].messages); n != 3 {
				d.Errorf("the batch had %d messages", n)
			}
			d.wantUndisturbed()
		})
	}
}

func TestDiscardedCallKeepsItsKeyClosedAcrossAHandover(t *testing.T) {
	for _, discardsFirst := range []bool{false, true} {
		t.Run(fmt.Sprint("before the handover: ", discardsFirst), func(t *testing.T) {
			withDeployment(t, 1, func(d *deployment) {
				d.config.Drain = time.Hour
				d.slowKeys(time.Minute, nil)
				first := d.send("slow")
				old := d.startWorker()
				time.Sleep(time.Second)
				if discardsFirst {
					discardSeq(d.T, d.store, 1)
					time.Sleep(3 * time.Second)
				}
				d.leaveToNext(old)
				if !discardsFirst {
					discardSeq(d.T, d.store, 1)
				}
				second := d.send("slow")
				d.serveShortMessages(time.Minute)
				a, b := d.callsWith(first), d.callsWith(second)
				if len(a) != 1 || !a[0].cancelled || len(b) != 1 || b[0].began.Before(a[0].ended) || parkedAs(d.store) != "" {
					d.Errorf("the calls are %+v and %+v; parked: %s", a, b, parkedAs(d.store))
				}
			})
		})
	}
}

func TestDiscardReachesTheCallOfTheOnlyWorkerInItsDrain(t *testing.T) {
	for _, longAttempt := range []int{1, 2} { // the message of a second attempt is parked
		withDeployment(t, 1, func(d *deployment) {
			d.config.Drain = time.Hour
			d.handle = func(_ outbox.Message, nth int) (time.Duration, error) {
				if nth == longAttempt {
					return 18 * time.Second, nil
				}
				return time.Second / 10, outbox.Retryable(errTest)
			}
			id := d.send("slow")
			w := d.startWorker()
			time.Sleep(5 * time.Second)
			w.signal()
			time.Sleep(time.Until(d.callsWith(id)[longAttempt-1].began.Add(16 * time.Second)))
			discardSeq(d.T, d.store, 1)
			if err := w.stop(); err != nil || !d.callsWith(id)[longAttempt-1].cancelled {
				d.Errorf("attempt %d was not cancelled within two seconds, or the stop failed: %v", longAttempt, err)
			}
		})
	}
}

func TestLeftCallRecordsItsResultAfterAnErrorOfTheStore(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain = time.Hour
		d.slowKeys(10*time.Second, outbox.Permanent(errTest))
		d.send("slow")
		old := d.startWorker()
		time.Sleep(time.Second)
		d.leaveToNext(old)
		old.dead.Store(true)
		time.Sleep(8 * time.Second)
		old.dead.Store(false)
		if err := old.stop(); err != nil || parkedAs(d.store) != "1 failed" {
			d.Errorf("the stop: %v; parked: %s", err, parkedAs(d.store))
		}
	})
}

func TestCallsSurviveAnErrorOfTheStore(t *testing.T) {
	for _, stops := range []bool{false, true} {
		withDeployment(t, 1, func(d *deployment) {
			d.config.Drain = time.Hour
			w := d.startLongCalls(time.Minute)
			if stops {
				w.signal()
			}
			w.dead.Store(true)
			time.Sleep(6 * time.Second)
			w.dead.Store(false)
			time.Sleep(time.Minute)
			d.startWorker()
			time.Sleep(5 * time.Second)
			d.wantUndisturbed()
		})
	}
}

// A discard replaces the lease. A call ends, and the worker stops, while the store is slow.
func TestStopRecordsAResultAfterARevocation(t *testing.T) {
	for name, otherCall := range map[string]time.Duration{"alone": 0, "beside a left call": time.Minute} {
		for wantParked, result := range map[string]error{"3 discarded": nil, "2 failed, 3 discarded": outbox.Permanent(errTest)} {
			t.Run(name+"/"+wantParked, func(t *testing.T) {
				withDeployment(t, 1, func(d *deployment) {
					d.config.Drain = time.Hour
					d.handle = func(m outbox.Message, _ int) (time.Duration, error) {
						if m.Key == "other" {
							return otherCall, nil
						}
						return 5100 * time.Millisecond, result
					}
					d.send("other")
					id := d.send("ends", "ends")
					old := d.startWorker()
					time.Sleep(time.Second)
					d.startWorker()
					time.Sleep(4 * time.Second)
					old.lagging.Store(true)
					discardSeq(d.T, d.store, 3)
					time.Sleep(200 * time.Millisecond)
					if err := old.stop(); err != nil {
						d.Error(err)
					}
					time.Sleep(time.Minute)
					if calls, parked := len(d.callsWith(id)), parkedAs(d.store); calls != 1 || parked != wantParked {
						d.Errorf("%d calls, and parked %q", calls, parked)
					}
				})
			})
		}
	}
}

func TestStopDoesNotWaitForAnObsoleteFailure(t *testing.T) {
	for name, c := range map[string]struct {
		discarded int64
		takes     time.Duration
		stopAfter time.Duration
	}{
		"its message is discarded": {1, 7 * time.Second, 5 * time.Second},
		"its message has expired":  {2, 5200 * time.Millisecond, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withDeployment(t, 1, func(d *deployment) {
				d.slowKeys(c.takes, outbox.Retryable(errTest))
				d.sendWith(func(m *outbox.Message) { m.Expires = time.Now().Add(time.Second) }, "slow", "slow")
				w := d.startWorker()
				time.Sleep(5 * time.Second)
				w.lagging.Store(true)
				discardSeq(d.T, d.store, c.discarded)
				time.Sleep(c.stopAfter)
				began := time.Now()
				if err := w.stop(); err != nil || time.Since(began) > time.Second {
					d.Errorf("the stop took %v, and returned %v", time.Since(began), err)
				}
			})
		})
	}
}

// The store is too slow for a later lease to read the messages again before the handover.
func TestChangeOfTopicsRecordsShortCalls(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.route.Concurrency = 20
		d.slowKeys(1900*time.Millisecond, outbox.Permanent(errTest))
		old := d.startWorker()
		time.Sleep(5 * time.Second)
		keys := make([]string, 20)
		for i := range keys {
			keys[i] = fmt.Sprint("slow-", i)
		}
		d.send(keys...)
		time.Sleep(100 * time.Millisecond)
		old.lagging.Store(true)
		d.route.Topics = []string{"orders", "refunds"}
		d.startWorker()
		time.Sleep(time.Minute)
		if parked := parkedAs(d.store); strings.Count(parked, "failed") != len(keys) {
			d.Errorf("parked %q; want a failure of each message", parked)
		}
	})
}

// The calls end more than a lease after the discard, and the store is slow.
func TestLateSuccessAfterARevocationIsRecorded(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		const calls = 50
		d.route.Concurrency = calls
		d.slowKeys(25*time.Second, nil)
		for i := range calls + 1 {
			d.send(fmt.Sprint("slow-", i%calls))
		}
		w := d.startWorker()
		time.Sleep(5 * time.Second)
		w.lagging.Store(true)
		discardSeq(d.T, d.store, calls+1)
		time.Sleep(time.Minute)
		if n := w.relay.Stats().Routes[0].DuplicatesPossible; n != 0 {
			d.Errorf("%d successes were forgotten", n)
		}
	})
}

func TestLeftBatchThatFailsIsRepeatedAsABatch(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain, d.batchSize, d.route.Concurrency = time.Hour, 10, 1
		d.slowKeys(10*time.Second, outbox.Retryable(errTest))
		id := d.send("slow", "a", "b")
		old := d.startWorker()
		time.Sleep(time.Second)
		d.leaveToNext(old)
		time.Sleep(time.Minute)
		if calls := d.callsWith(id); len(calls) != 2 || len(calls[1].messages) != 3 {
			d.Errorf("the calls are %+v, want two with all messages", calls)
		}
	})
}

// No shard's lease ever expires, because each worker has handed its shard over when it crashes.
func TestMessageThatCrashesItsLeftCallsFails(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain, d.route.Retry.MaxAttempts = time.Hour, 2
		d.handle = func(outbox.Message, int) (time.Duration, error) { return time.Hour, nil }
		id := d.send("crashes")
		w := d.startWorker()
		for range 6 {
			time.Sleep(20 * time.Second)
			for _, paused := range []bool{true, false} { // the resume leaves the call behind
				d.store.SetPaused("orders", paused)
				time.Sleep(3 * time.Second)
			}
			w.signal()
			time.Sleep(time.Second)
			w.kill()
			w = d.startWorker()
		}
		if calls, parked := len(d.callsWith(id)), parkedAs(d.store); calls != 4 || parked != "1 failed" {
			d.Errorf("%d calls, and parked %q; want two crashes, two trials and a failure", calls, parked)
		}
	})
}

func TestCrashOfBothWorkersCountsOnce(t *testing.T) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Drain = time.Hour
		d.handle = func(outbox.Message, int) (time.Duration, error) { return time.Minute, nil }
		first, second := d.send("a"), d.send("b")
		old := d.startWorker()
		time.Sleep(time.Second)
		d.leaveToNext(old)
		for _, w := range d.workers {
			w.kill()
		}
		time.Sleep(2 * defaults.Lease)
		d.startWorker()
		time.Sleep(5 * time.Second)
		if len(d.callsWith(first)) != 2 || len(d.callsWith(second)) != 2 {
			d.Error("the calls were not repeated together")
		}
	})
}
