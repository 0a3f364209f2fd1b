package relay

import (
	"log/slog"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/pacing"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// With a URL such as sqs://{topic}, an outbox.Resolver names the destination of each message. Each destination
// has its own batches and circuit breaker, but the order of a key spans all of them.

const (
	// defaultMaxCalls is the maximum number of Publish calls that a route with several
	// destinations makes at the same time. A high Concurrency raises it.
	defaultMaxCalls = 256
	// maxKnownDestinations is the maximum number of destinations that a route remembers without
	// messages in flight for them.
	maxKnownDestinations = 1000
	// One of several destinations leaves room for the others. It may run a quarter as many calls as the route
	// has free, and each batch may take a sixteenth of the route's bytes.
	freeCallsDivisor  = 4
	batchBytesDivisor = 16
)

// destination is one of the places to which a route sends messages. Each has its own calls,
// turns and health. So a destination that is unavailable or slow does not disturb the others.
type destination struct {
	r    *route
	name string // empty: all messages of the route go there

	// route.mu guards what follows.

	queues []*sendQueue // one for each worker that has, or had, messages for it
	queued bool         // it is in the route's runnable queue

	calls []*call   // the running Publish calls
	used  time.Time // when it last got a message

	pace   pacing.Pace
	wakeAt time.Time // when the timer for the pace fires

	batch       int // maximum messages per call; 0: the usual number
	runRefusals int // how often in a row it has refused the shortest run

	turns schedule.Turns[*sendQueue, *item]

	health  health.Destination
	watched bool // watchOutage is scheduled

	revokedAt time.Time // when a revoked or lost lease last dropped its messages for it
}

// destination returns the destination with this name, and creates it if necessary. Requires route.mu.
func (r *route) destination(name string) *destination {
	d := r.destinations[name]
	if d == nil {
		if len(r.destinations) >= r.sweepAt {
			r.sweep()
		}
		d = &destination{r: r, name: name, used: time.Now()}
		r.destinations[name] = d
	}
	return d
}

// sweep forgets destinations without messages in flight. First it forgets those that work.
// If there are still too many, it also forgets those that are unavailable or slow. A destination comes
// back with its next message. Requires route.mu.
func (r *route) sweep() {
	for _, alsoUnavailable := range []bool{false, true} {
		for _, d := range r.destinations {
			if d.inFlight() || (d.stuck() && !alsoUnavailable) {
				continue
			}
			r.errors.End(d.name)
			delete(r.spill.stuck, d)
			delete(r.destinations, d.name)
			d.forgotten()
		}
		if len(r.destinations) < r.relay.sizes.Destinations {
			break
		}
	}
	r.sweepAt = max(r.relay.sizes.Destinations, 2*len(r.destinations))
}

// add gives the destination the messages of one more send queue. Requires route.mu.
func (d *destination) add(q *sendQueue) { d.queues = append(d.queues, q) }

// remove withdraws the messages of a send queue from the destination. Requires route.mu.
func (d *destination) remove(q *sendQueue) {
	q.lines.Withdraw()
	d.queues = slices.DeleteFunc(d.queues, func(other *sendQueue) bool { return other == q })
}

// forgotten removes the workers' send queues for a destination that the route has forgotten. Requires route.mu.
func (d *destination) forgotten() {
	for _, q := range d.queues {
		q.w.forget(d)
	}
}

// inFlight reports whether messages for this destination are in flight. Requires route.mu.
func (d *destination) inFlight() bool { return len(d.calls)+d.waiting() > 0 }

// hasMessages reports whether messages are in flight or parked for the destination. Requires route.mu.
func (d *destination) hasMessages() bool { return d.inFlight() || d.parked() > 0 }

// isUnavailable reports whether the destination is unavailable, or may be: its circuit breaker is open. Requires route.mu.
func (d *destination) isUnavailable() bool { return d.health.State() != health.Up }

// takesTrial reports whether a trial would be published soon: the destination works, as far as is known, or
// needs a message for a probe. Requires route.mu.
func (d *destination) takesTrial(now time.Time) bool {
	return !d.isUnavailable() || !d.inFlight() || d.health.WakeAt().Sub(now) < trialTick
}

// enqueue puts the destination into the route's runnable queue if it has something to
// publish. Requires route.mu.
func (d *destination) enqueue() {
	if d.queued || !d.mayRun() {
		return
	}
	d.queued = true
	d.r.addRunnable(d)
}

// mayRun reports whether the destination has a free call, and a probe or a ready message for it. Requires route.mu.
func (d *destination) mayRun() bool {
	switch {
	case len(d.calls) >= d.callLimit():
		return false
	case d.isUnavailable():
		return d.health.WantsProbe(time.Now())
	default:
		return d.hasReady()
	}
}

// callLimit returns how many calls may run at the same time. If the route has several
// destinations, the limit falls as more calls are running. So destinations that hang leave
// calls for the others. Requires route.mu.
func (d *destination) callLimit() int {
	if d.name == "" {
		return d.r.slots()
	}
	return min(d.r.Concurrency, max(1, d.r.freeCalls()/freeCallsDivisor))
}

// underused reports whether the destination works, and no message waits for a call that it could get. Requires route.mu.
func (d *destination) underused() bool {
	return !d.isUnavailable() && d.ready() == 0 && len(d.calls) < d.callLimit()
}

// lines returns the lines of all its send queues. Requires route.mu.
func (d *destination) lines() (lines []*line) {
	for _, q := range d.queues {
		lines = append(lines, q.lines.Lines()...)
	}
	return lines
}

// waiting counts the messages that wait for the destination in all its send queues. Requires route.mu.
func (d *destination) waiting() int { return d.ready() + d.turns.Len(schedule.Suspect) }

// ready counts the waiting messages that may be published together, which are all but the suspects. Requires route.mu.
func (d *destination) ready() (n int) {
	for class := range schedule.Suspect {
		n += d.turns.Len(class)
	}
	return n
}

// take returns the next call, or nil if nothing may be published now. The route calls it when
// it has taken the destination out of its queue. Requires route.mu.
func (d *destination) take(now time.Time) *call {
	d.queued = false
	if len(d.calls) >= d.callLimit() {
		return nil // when a call ends, the destination gets its next turn
	}
	if d.isUnavailable() {
		return d.takeProbe(now)
	}
	most, bytes := d.batchLimit()
	if most == 0 || d.paced(now) {
		return nil
	}
	return d.takeTurn(most, bytes, now)
}

// callBegan notes that messages are being published. Requires route.mu.
func (d *destination) callBegan(c *call, now time.Time) {
	d.calls = append(d.calls, c)
	d.turns.CallBegan(c.flow, len(c.items))
	d.used = now
	d.stamp(c)
}

// stamp records in a call how many clear answers the destination has given so far. Requires route.mu.
func (d *destination) stamp(c *call) { c.answers = d.health.Answers() }

// putBack puts back the messages of a call that was not made. Requires route.mu.
func (d *destination) putBack(c *call) {
	c.queue.putBack(&c.batch)
	d.health.ProbeCancelled(c.probe)
}

// callEnded frees the call's slot, and gives the destination its next turn. Requires route.mu.
func (d *destination) callEnded(c *call) {
	d.calls = slices.DeleteFunc(d.calls, func(other *call) bool { return other == c })
	d.turns.CallEnded(c.flow)
	d.enqueue()
}

func (d *destination) logger() *slog.Logger {
	if d.name == "" {
		return d.r.log
	}
	return d.r.log.With("destination", describeName(d.name))
}

// batchLimit returns the maximum number of messages and bytes for the next call. The ready
// messages are divided evenly among the calls that may still begin. If the route has
// several destinations, a call takes only a part of the room that the others have left. But
// the first call of a destination always gets something. Requires route.mu.
func (d *destination) batchLimit() (most int, bytes int64) {
	r := d.r
	most, bytes = largestBatch, r.budget.MaxBytes()
	if r.rules.perMessage {
		return 1, bytes
	}
	if r.limiter != nil {
		most = min(most, r.limiter.Burst())
	}
	free := max(min(r.Concurrency-len(d.calls), r.freeCalls()), 1)
	ready := d.ready()
	publishing := 0
	for _, b := range d.calls {
		publishing += len(b.items)
	}
	part := max((ready+free-1)/free, smallestBatch)
	if d.batch > 0 {
		most = min(most, d.batch)
	}
	if d.name != "" {
		bytes /= batchBytesDivisor
		room := r.freeMessages()/2 - publishing
		if room < min(smallestBatch, r.spillLimits.Shared()) && len(d.calls) > 0 {
			return 0, 0
		}
		part = min(part, max(room, smallestBatch))
	}
	return min(part, most), bytes
}

// adaptBatchSize halves the size of calls after a call with several messages ran out of time. When
// calls of that size succeed, it doubles the size again. Otherwise a destination that is
// slow for each message would let whole calls time out again and again. Requires route.mu.
func (d *destination) adaptBatchSize(size int, late bool) {
	switch {
	case late && size > 1:
		d.batch = max(size/2, 1)
	case !late && size == d.batch:
		d.batch *= 2
		if d.batch > largestBatch {
			d.batch = 0
		}
	}
}

// paced reports whether the next call must wait for the destination's pace. The destination then
// gets its next turn in time. Requires route.mu.
func (d *destination) paced(now time.Time) bool {
	wait := d.pace.Wait(now)
	if wait > 0 && !d.wakeAt.After(now) {
		d.wakeAt = now.Add(wait)
		time.AfterFunc(wait, d.wake)
	}
	return wait > 0
}

// adaptPace tells the pace how a call with one message has ended. A probe that is refused lowers
// nothing: it belongs to the refusal that has opened the breaker. Requires route.mu.
func (d *destination) adaptPace(c *call, results []outbox.Result, now time.Time) {
	if !d.r.rules.perMessage {
		return
	}
	switch err := results[0].Err; {
	case contract.IsThrottled(err) && c.probe == nil:
		d.pace.Refused(c.round, now)
	case err == nil:
		d.pace.Accepted(now)
	}
}
