package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/db/stored"
	"github.com/postrider/postrider/outbox"
)

// A worker that gives its shard up starts no call, and waits for the short ones. If the shard is wanted, it then
// leaves the others behind: it parks their messages with a marker, due one lease later, and releases the shard.
// leftcalls.go continues from there.
//
// A paused route's shard is not wanted, so its worker keeps it until the calls have ended, or the route is resumed.

// handoverTick is how often an ending worker looks at its calls.
const handoverTick = 100 * time.Millisecond

// shortCall is the longest time for which a running call keeps the other keys of its shard waiting.
func (r *Relay) shortCall() time.Duration { return min(2*time.Second, r.config.Lease/4) }

// handover is what an ending worker does about its running calls. route.mu guards it.
type handover struct {
	w *worker

	parking     *leftCalls // calls whose messages are being parked now; nil: there are none
	left        *leftCalls // calls that the worker has left behind; nil: there are none
	unconfirmed *leftCalls // calls whose parking has failed, but may be committed. A successor undoes it
}

// awaitCalls waits until the worker's calls have ended, or need its lease no longer. settled is closed if the
// settler fails.
func (h *handover) awaitCalls(settled <-chan struct{}) {
	w := h.w
	tick := time.NewTicker(handoverTick)
	defer tick.Stop()
	late := time.After(w.r.relay.config.Lease)
	for {
		select {
		case <-w.noCalls:
			return
		case <-w.succession.replaced:
			return
		case <-w.r.relay.stopsWaiting: // a publisher that does not return must not hold up the stop
			h.cutOffRunningCalls()
			return
		case <-late:
			h.warnOfLateHandover()
		case <-tick.C:
			left := h.parkRunningCalls()
			if left != nil && left.awaitCommit(settled) {
				return
			}
		}
	}
}

// warnOfLateHandover logs that a wanted shard has waited for its calls for a whole lease.
func (h *handover) warnOfLateHandover() {
	w := h.w
	w.r.mu.Lock()
	isLate := w.r.rules.unbounded && w.r.isShardWanted() && !w.leaseBroken
	w.r.mu.Unlock()
	if isLate {
		w.r.log.Warn("a shard cannot be handed over until its running calls end, and all its messages wait", "shard", w.shard,
			"fix", "if a call hangs, give it a timeout and restart the process; a wrapper of relay.Lease needs an Unwrap method")
	}
}

// parkRunningCalls begins to leave the calls behind. It returns nil if the worker must keep its shard for now.
func (h *handover) parkRunningCalls() *leftCalls {
	w := h.w
	r := w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rules.unbounded {
		r.limitCallsWhilePaused(&w.clock)
	}
	if !h.mayLeaveCalls() {
		return nil
	}
	left := &leftCalls{
		w:          w,
		marker:     stored.CallMarker(r.relay.config.Owner, uuid.NewString(), h.crashesOfRunningCalls()),
		leasedAt:   time.Now(),
		unanswered: w.unanswered(),
		committed:  make(chan struct{}),
		decided:    make(chan struct{}),
		hasResults: make(chan struct{}, 1),
		clock:      w.clock,
		running:    map[*call][]Outcome{},
	}
	for _, c := range w.succession.runningCalls() {
		rows := w.rowsOf(c, left.marker, r.relay.config.Lease)
		c.left = left
		left.running[c] = slices.Clone(rows)
		// These attempts count if the process crashes before the call has a result.
		wasOnTrial := c.endTrial()
		if len(rows) == 1 && (wasOnTrial || c.isPastTimeout()) {
			rows[0].Attempts++
		}
		w.ledger.addAll(rows)
	}
	w.ledger.closeAfterCommit(left.committed)
	h.parking = left
	return left
}

// renewDuringParking runs between the parts of a settle, because parking many calls can take longer than a lease.
// It renews the rows that are parked so far. The shard's lease covers the others.
func (h *handover) renewDuringParking() {
	w := h.w
	w.r.mu.Lock()
	l := h.parking
	isDue := l != nil && time.Since(l.leasedAt) >= w.r.relay.callRenewalInterval()
	w.r.mu.Unlock()
	if !isDue {
		return
	}
	requested := time.Now()
	if _, ok := l.renewRows(); !ok {
		return
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if !l.clock.lapsed(time.Now()) {
		l.leasedAt = requested
		l.clock.renewed(w.clock.leaseEnd)
	}
}

// awaitCommit reports whether the calls are left behind. If not, they stay with the worker, whose lease has failed.
func (l *leftCalls) awaitCommit(settled <-chan struct{}) bool {
	select {
	case <-l.committed:
	case <-settled:
	}
	r := l.w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	l.w.handover.parking = nil
	if !isClosed(l.committed) {
		for c := range l.running {
			c.left = nil
		}
		l.w.handover.unconfirmed = l
		close(l.decided)
		return false
	}
	r.log.Info("releasing a shard while calls are still running; only their keys wait for them", "shard", l.w.shard, "calls", len(l.running))
	l.w.handover.left = l
	l.clock.renewed(l.leasedAt.Add(r.relay.config.Lease))
	r.limitCallsWhilePaused(&l.clock)
	r.leftCalls.Go(l.run)
	return true
}

// undoParking makes the rows due that an earlier lease may have parked before it failed. This lease covers their calls,
// and must receive the messages to record a result or to park them again. The error is the lease's.
func (h *handover) undoParking() error {
	w := h.w
	w.r.mu.Lock()
	l := h.unconfirmed
	w.r.mu.Unlock()
	if l == nil {
		return nil
	}
	var outcomes []Outcome
	for _, rows := range l.running { // it no longer changes
		for _, row := range rows {
			outcomes = append(outcomes, undecided(row))
		}
	}
	for part := range slices.Chunk(outcomes, w.r.relay.callRowsPerWrite()) {
		ctx, cancel := context.WithTimeout(w.r.relay.recording, w.r.relay.config.Lease/3)
		err := w.can.calls.EndCalls(ctx, l.marker, part)
		cancel()
		if err != nil {
			return fmt.Errorf("undo a failed handover: %w", err)
		}
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	h.unconfirmed = nil
	return nil
}

// noteDraining notes from a heartbeat during a stop whether another relay can take the route's shards.
func (r *route) noteDraining(members []Member) {
	othersServe := slices.ContainsFunc(members, func(m Member) bool {
		return slices.Contains(m.Routes, r.Name) || r.relay.hasReported(m.Owner, continuesKey(r.Name))
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.othersServe = othersServe
}

// continuesKey says in Report.Sending that the relay waits to continue the route under a new name. It is no
// route's name, so released versions ignore it.
func continuesKey(route string) string { return route + " continued" }

// hasReported reports whether another relay's Report.Sending has the key.
func (r *Relay) hasReported(owner, key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.reports[owner]
	return report != nil && report.Sending[key] != ""
}

// isShardWanted reports whether a released shard gets a next holder. Only a holder can settle a sent message.
// Requires route.mu.
func (r *route) isShardWanted() bool {
	if r.relay.stopping() {
		return r.othersServe
	}
	_, paused := r.share.state()
	return !paused
}

// mayLeaveCalls reports whether the worker should leave its calls behind now. Requires route.mu.
func (h *handover) mayLeaveCalls() bool {
	w := h.w
	switch {
	case len(w.succession.runningCalls()) == 0 || h.hasShortCall():
		return false
	case !w.r.isShardWanted() || !h.canLeaveCalls() || w.leaseBroken:
		return false
	case !w.ledger.empty(): // a settle takes only one outcome of a message
		return false
	case w.succession.steps.Load() > 0: // an erasure waits for uploads by the shard's lease
		return false
	}
	return w.succession.hasReceivedInherited()
}

// hasShortCall reports whether a running call is so young that the worker still waits for it. Requires route.mu.
func (h *handover) hasShortCall() bool {
	isShort := func(c *call) bool { return time.Since(c.began) < h.w.r.relay.shortCall() }
	return slices.ContainsFunc(h.w.succession.runningCalls(), isShort)
}

// canLeaveCalls reports whether calls could go on after the lease. A call on a pool's only connection would block
// its own renewal.
func (h *handover) canLeaveCalls() bool {
	return h.w.can.calls != nil && h.w.unfence == nil && h.w.r.pool.Connections != 1
}

// rowsOf returns the outcomes that park the messages of a running call. The items stay as they are, so the call's
// result is classified as usual. The messages behind them stay unsettled, and the next holder blocks them.
// Requires route.mu.
func (w *worker) rowsOf(c *call, text string, wait time.Duration) (rows []Outcome) {
	for _, it := range c.items {
		d, isKnown := w.succession.deliveryOf(c, it)
		if !isKnown {
			continue
		}
		row := Outcome{Delivery: d, State: outbox.StatePending, RetryAfter: wait, Attempts: d.Attempts, Error: text}
		if it.accompanies {
			row.State, row.RetryAfter = outbox.StateBlocked, 0
		}
		rows = append(rows, row)
	}
	return rows
}

// endTrial ends the call's crash trial, which would write its row again. It reports whether there was one.
// Requires route.mu.
func (c *call) endTrial() bool {
	w := c.queue.w
	over := w.trials.end(c.items[0])
	if over != nil {
		w.ledger.closeAfterCommit(over)
	}
	return over != nil
}

// awaitHandover waits until it is decided whether the call is left behind. Requires route.mu, and releases it meanwhile.
func (r *route) awaitHandover(c *call) {
	for c.left != nil && !isClosed(c.left.decided) {
		decided := c.left.decided
		r.mu.Unlock()
		<-decided
		r.mu.Lock()
	}
}
