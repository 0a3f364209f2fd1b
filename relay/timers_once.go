package relay

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// timersLeft is what a single run knows about the timers that it leaves.
type timersLeft struct {
	more    bool      // due timers may be left, or fired ones unsent
	busy    bool      // another relay was firing, perhaps after this run's leases were taken
	locked  bool      // the first timer is due, but an open transaction has locked it
	nextDue time.Time // zero: none is due later
}

// fireFirst fires what is due, so that the run's leases find the messages. It leaves most of the time for
// sending. A new route with StartNow would skip these messages, so its first run leaves them to fireLast.
func (o *singleRun) fireFirst(ctx context.Context, r *Relay) {
	if r.timers.firer == nil {
		return
	}
	o.noteTimers(timersLeft{more: true})
	<-r.subscriptions.joined // so that new topics are owed
	began := time.Now()
	limit := min(time.Until(o.halfTime), 2*r.config.Lease)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if positioned, _ := r.timers.positioned(ctx); !positioned {
		return
	}
	for ctx.Err() == nil && time.Since(began) < limit*2/3 {
		pass, err := r.timers.fire(ctx)
		if err != nil {
			if r.timers.failures >= lastingFailures {
				return
			}
			backoff.Pause(ctx, pacing.StorePause(max(r.timers.failures, 1)))
			continue
		}
		o.noteTimers(leftAfter(pass))
		if !pass.More {
			return
		}
	}
}

// fireLast makes one more pass when the shards are served, because handlers may have scheduled or
// cancelled timers. What it fires is left to the next run.
func (o *singleRun) fireLast(ctx context.Context, r *Relay) {
	<-o.served
	if r.timers.firer == nil || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*r.config.Lease)
	defer cancel()
	pass, err := r.timers.fire(ctx)
	left := leftAfter(pass)
	if pass.Fired > 0 || err != nil { // a pass without an answer may have committed
		left.more, left.nextDue = true, time.Now()
	}
	o.noteTimers(left)
}

func leftAfter(pass timers.Pass) timersLeft {
	left := timersLeft{more: pass.More, busy: pass.Busy}
	switch {
	case pass.More || pass.Busy:
		left.nextDue = time.Now()
	case pass.Waiting && pass.Next > 0:
		left.nextDue = time.Now().Add(pass.Next)
	case pass.Waiting:
		left.locked = true
	}
	return left
}

func (o *singleRun) noteTimers(left timersLeft) {
	o.mu.Lock()
	defer o.mu.Unlock()
	left.busy = left.busy || o.timers.busy
	o.timers = left
}

// addTo completes a result. A locked timer does not set More, or a caller that repeats the run would spin
// until the transaction ends.
func (left timersLeft) addTo(result *Result) {
	now, next := time.Now(), left.nextDue
	if left.locked {
		next = now.Add(timersEvery)
	}
	isDue := !next.IsZero() && !next.After(now)
	result.More = result.More || left.more || left.busy || isDue
	if !next.IsZero() && (result.NextDue.IsZero() || next.Before(result.NextDue)) {
		result.NextDue = next.Round(0)
	}
}
