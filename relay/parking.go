package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// An evicted message is parked if it cannot be deferred, or if its destination is away, so that operators
// see the error. It spends no attempt, and later messages of its key are blocked. callBack brings it back.

// reason returns why a message of this outlet is parked.
func (o *outlet) reason(cause aside.Cause, f schedule.Flow) aside.Reason {
	return aside.Reason{Cause: cause, Destination: o.to.name, Flow: f}
}

// parkUnavailable parks the waiting messages of destinations that are away, if they take too much room. It
// completes the usage.
func (r *route) parkUnavailable(usage aside.Outages, now time.Time) {
	if len(r.aside.stuck) == 0 || r.aside.Full() {
		return
	}
	var away []*destination
	usage.Troubled = len(r.aside.stuck)
	sparesDoubt := usage.SparesDoubt(r.asideLimits)
	for d := range r.aside.stuck {
		if d.name == "" || !d.isAway() || d.waiting() == 0 || (sparesDoubt && d.health.InDoubt()) {
			continue
		}
		away = append(away, d)
		usage.Waiting += d.waiting()
		usage.Longest = max(usage.Longest, d.waiting())
		for _, o := range d.outlets {
			usage.Bytes += o.bytes
		}
	}
	for _, move := range r.plan(usage, now) {
		for _, d := range away {
			d.parkWaiting(move.Slots, now)
		}
	}
}

// parkWaiting parks the destination's waiting messages, except for at most keep.
func (d *destination) parkWaiting(keep int, now time.Time) {
	kept := d.keptForProbes(keep, now)
	for _, o := range d.outlets {
		mayPark := func(it *item) bool { return !slices.Contains(kept, it) && !o.w.losesOrderAside(it) }
		excess := o.remove(mayPark, o.queue.Lines()...)
		if len(excess) == 0 {
			continue
		}
		why := o.reason(aside.Outage, aside.AnyFlow)
		text := o.explain(why)
		for _, it := range excess {
			o.park(it, why, text, now)
		}
	}
}

// parksOnArrival reports whether a message joins the parked ones of its flow.
func (o *outlet) parksOnArrival(it *item, f schedule.Flow) bool {
	w := o.w
	nothingParked := it.origin != aside.ForParking && o.parked.Count(aside.Turn) == 0
	if nothingParked || w.r.aside.Parkable() <= 0 {
		return false
	}
	return aside.Arrival{
		Origin:       it.origin,
		WasParked:    it.wasParked(),
		MayProbe:     it.isDoubted() && !it.delivery.Parked,
		FlowParked:   w.can.recaller != nil && w.aside.Waits(o.reason(aside.Turn, f)),
		FlowDeferred: w.aside.Deferred.Lists()[aside.Owner{Destination: o.to.name, Flow: f}] != nil,
		Groups:       w.aside.RecallableLen(),
		ReturnedAt: func(back int) bool {
			waiting := o.queue.Line(f).Items()
			return back < len(waiting) && waiting[len(waiting)-1-back].wasParked()
		},
	}.Parks(w.r.asideLimits)
}

// parkForTurn parks a message until its flow has room.
func (o *outlet) parkForTurn(it *item, f schedule.Flow, now time.Time) {
	why := o.reason(aside.Turn, f)
	o.park(it, why, o.explain(why), now)
	o.w.r.noteStuck(o.to)
}

func (o *outlet) explain(why aside.Reason) string {
	name, lastError := "", ""
	if o.to.name != "" {
		name = describeName(o.to.name)
		if o.to.isAway() { // also if the message only waits for its turn in a search
			why.Cause = aside.Outage
		}
	}
	if err := o.w.r.errors.Of(o.to.name).Err; err != nil {
		lastError = describe(err)
	}
	return why.Explain(name, lastError)
}

// parkOverflow blocks the next message of a hot key and its followers. Nothing is in their way, so the
// store hands them out again at once, a page at a time.
func (w *worker) parkOverflow(next *item) {
	var why aside.Reason
	o := w.outletFor(&next.delivery.Message)
	if w.r.asideLimits.ParkedIncludesDeferred {
		why = o.reason(aside.Turn, aside.AnyFlow)
	}
	w.refusedFor(next, Outcome{State: outbox.StateBlocked, Attempts: next.delivery.Attempts}, why)
	w.r.noteStuck(o.to)
}

// park parks a message and its followers until they are recalled.
func (o *outlet) park(it *item, why aside.Reason, text string, now time.Time) {
	w := o.w
	w.r.aside.Use(aside.Parked, it.lineLength())
	var followers []*item
	if w.keepsOrderAside(it) { // they are not blocked, and would otherwise come one at a time
		followers = w.order.cutAfter(it, it)
	}
	w.parkFor(it, why, text, o.comeBack(now))
	for _, f := range followers {
		f.turn.end()
		w.parkFor(f, why, text, o.comeBack(now))
	}
}

// parkFor gives a message the outcome that parks it as pending.
func (w *worker) parkFor(it *item, why aside.Reason, text string, wait time.Duration) {
	w.r.figures.pending.Add(1)
	w.refusedFor(it, Outcome{State: outbox.StatePending, Attempts: it.delivery.Attempts, RetryAfter: wait, Error: text}, why)
}

// comeBack returns how long a message that is parked now stays in the store if nobody recalls it.
func (o *outlet) comeBack(now time.Time) time.Duration {
	wait := aside.Wait(o.to.parked(), o.w.can.recaller != nil)
	return backoff.Jittered(max(wait, o.to.health.WakeAt().Sub(now)))
}

// isRetried reports whether an operator has retried the message, and it waits only for others like it of its key.
func (it *item) isRetried() bool {
	return it.turn.free && it.key != "" && it.delivery.Message.Replay == 0
}

// keepsOrderAside reports whether the worker's record keeps the message's order while it is parked. That holds
// for retried messages, if the worker can recall them and notices their discard.
func (w *worker) keepsOrderAside(it *item) bool {
	return it.isRetried() && w.can.recaller != nil && w.can.lister != nil
}

// losesOrderAside reports whether later retried messages of its key could pass the message while it is parked.
func (w *worker) losesOrderAside(it *item) bool { return it.isRetried() && !w.keepsOrderAside(it) }

// overtakesRetried reports whether a retried message must be parked behind an earlier one of its key.
func (w *worker) overtakesRetried(it *item) bool {
	return it.turn.free && w.aside.Overtakes(w.asideMessage(it, false))
}

func (w *worker) asideMessage(it *item, closes bool) aside.Message {
	m := aside.Message{Seq: it.delivery.Seq, Key: it.key, Closes: closes}
	if w.keepsOrderAside(it) {
		m.Arrival = it.delivery.Arrival
	}
	return m
}

// noteOutcome tells the record what an outcome does to its message.
func (w *worker) noteOutcome(it *item, o *Outcome, closes bool, why aside.Reason) {
	switch {
	case o.State == outbox.StateBlocked:
		w.aside.Block(w.asideMessage(it, closes), why)
	case why.Cause != aside.NoCause:
		w.aside.Park(w.asideMessage(it, closes), why)
	default:
		w.aside.End(o.Delivery.Seq)
	}
}

// noteReturned notes that a parked message is in flight again. It gets the class that it had.
func (w *worker) noteReturned(it *item) {
	if it.delivery.State != outbox.StatePending {
		return // its outcome follows at once
	}
	why, origin := w.aside.Return(it.delivery.Seq)
	it.origin = origin
	it.standing = w.standingOf(why.Destination, why.Flow)
	signal(w.cameBack)
}

// Recaller is an optional interface of a Lease. With it, messages that were parked as pending
// are delivered again as soon as their destination recovers. Without it they are delivered when
// their wait is over.
type Recaller interface {
	// Recall makes the messages with the given sequence numbers due immediately, if they are
	// parked as pending. Others stay as they are. It may run concurrently with Receive, but not
	// with Settle. Recall does not retain the slice.
	//
	// The error is ErrFenced if another relay has taken the lease. In that case nothing has
	// changed. After any other error, except the end of the context, the Lease must not be
	// used any more.
	Recall(ctx context.Context, seqs []int64) error
}

// callBack recalls parked messages of flows that have room. It runs after each settle. A flow that has less to
// do always has an outcome to settle.
func (r *route) callBack(now time.Time) {
	for _, w := range r.workers {
		if w.aside.RecallableLen() == 0 || w.can.recaller == nil || len(w.recalled) > 0 {
			continue
		}
		seqs := w.chooseRecalls(now)
		if len(seqs) > 0 {
			w.recalled <- seqs // has room: only callers that hold the route's mutex send to it
		}
	}
}

func (w *worker) chooseRecalls(now time.Time) (seqs []int64) {
	usage := aside.Groups{Owners: w.r.owners()}
	var groups []*aside.Group
	targets := targets{}
	for g := range w.aside.Recallable() {
		o := w.outlets[g.Destination]
		if o == nil || o.to.isAway() { // a forgotten destination comes back with its next message
			continue
		}
		groups = append(groups, g)
		usage.Rows = append(usage.Rows, aside.GroupUse{
			Reason:   g.Reason,
			To:       targets.of(o.to),
			InLine:   o.waitingOf(g.Flow),
			Returned: g.Count(aside.Returned),
			Expected: g.Expected(now),
		})
	}
	for _, move := range w.r.plan(usage, now) {
		seqs = w.aside.Recall(seqs, groups[move.Row], move.Slots, w.r.isAway, now)
	}
	return seqs
}

func (r *route) isAway(destination string) bool {
	d := r.destinations[destination]
	return d != nil && d.isAway()
}

// waitingOf counts the waiting messages of a flow, which may be aside.AnyFlow.
func (o *outlet) waitingOf(f schedule.Flow) int {
	if f == aside.AnyFlow {
		return o.queue.Len(schedule.Live) + o.queue.Len(schedule.Retry) + o.queue.Len(schedule.Doubted)
	}
	return len(o.queue.Line(f).Items())
}

// recall sends a request to the store.
func (s *settler) recall(seqs []int64) error {
	w := s.w
	if len(seqs) == 0 || !w.usable() || w.ctx.Err() != nil {
		return nil
	}
	return w.recall(seqs)
}

func (w *worker) recall(seqs []int64) error {
	ctx, cancel := context.WithTimeout(w.r.relay.recording, w.r.relay.config.Lease/3)
	defer cancel()
	if err := w.can.recaller.Recall(ctx, seqs); err != nil {
		w.breakLease()
		return fmt.Errorf("resume postponed messages: %w", err)
	}
	return nil
}

// recallForNext makes the parked messages due that only wait for their turn, or all if this relay hands the
// shard over while it cannot send. The next relay may be of a version that does not know why they wait. Call it
// after the last settle.
func (w *worker) recallForNext() error {
	if w.can.recaller == nil {
		return nil
	}
	for part := range slices.Chunk(w.dueForNext(), aside.MaxRecall) {
		if err := w.recall(part); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) dueForNext() (seqs []int64) {
	r := w.r
	_, paused := r.share.state()
	yielded := r.choice.Status().Yielded || contract.HasYielded(w.ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	_, stuck := r.awayState()
	handsOver := !paused && !r.relay.stopping() && r.relay.once == nil
	all := yielded || (stuck && handsOver)
	for seq, why := range w.aside.Awaited() {
		o := w.outlets[why.Destination]
		stillAway := why.Cause == aside.Outage && (o == nil || o.to.isAway())
		if all || !stillAway {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}
