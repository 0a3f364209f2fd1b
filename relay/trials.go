package relay

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// A message can crash the process that publishes it, for example because it needs too
// much memory. No attempt would ever be recorded, so it would crash every process.
// Therefore the store counts the leases in a row that ended in a crash.
//
//   - After the first crash the relay records what it has read before it publishes that.
//     So the next relay knows what was in flight.
//   - After the second crash the relay publishes the messages that may have been in flight
//     one at a time, in a trial each. It records the attempt first. The message that
//     crashes the process fails once its attempts are spent. The others get through, and
//     spend no attempt on the trial. trial_budget.go keeps a backlog from going one at a time.

const (
	// trialsAfter is the number of crashes in a row after which there are trials.
	trialsAfter = 2
	// cautiousPage is how many messages are received at once after a crash, so that few
	// are in flight at the next one.
	cautiousPage = 100
)

// DeathCounter is an optional interface of a Lease that counts crashes. Without it, a message
// that crashes the process keeps crashing it indefinitely.
type DeathCounter interface {
	// Deaths returns how many leases in a row, up to this one, ended in a crash. A lease that was
	// closed does not count. Neither does a lease whose process stayed alive and claimed the shard
	// again (Claim.Alive).
	Deaths() int
	// Survived tells the store that, for one full lease duration, no message that may have caused
	// the earlier crashes was in flight. The next Settle resets the count to 0. Do not call
	// Survived while Settle is running.
	Survived()
}

// trials picks the messages that are published alone. A worker has one if the lease
// before its own ended in a crash. It does no I/O and has no lock.
type trials struct {
	crashes int // in a row

	// The route's mutex guards what follows.

	waiting schedule.FIFO[*item] // dangerous messages whose turn it is in their key
	blocked map[int64]bool       // numbers of dangerous messages that were blocked, and come again
	current *trial               // nil: there is none
	budget  trialBudget
	sent    int // messages under this lease
}

// trial is the publishing of one message alone. It never changes.
type trial struct {
	item     *item
	recorded chan struct{} // closed once the attempt is recorded
	over     chan struct{} // closed once the outcome is recorded
}

func newTrials(crashes int) *trials {
	return &trials{crashes: crashes, blocked: make(map[int64]bool), budget: newTrialBudget(crashes)}
}

// needed reports whether a process that crashed may have been publishing the message.
func (t *trials) needed(d *Delivery) bool {
	return t != nil && t.crashes >= trialsAfter && d.State == outbox.StatePending && (d.Again || t.blocked[d.Seq])
}

// dangerous is like needed, but returns true only once for a message that was blocked.
func (t *trials) dangerous(d *Delivery) bool {
	needed := t.needed(d)
	if t != nil {
		delete(t.blocked, d.Seq)
	}
	return needed
}

// add lets a dangerous message wait for its trial.
func (t *trials) add(it *item) { t.waiting.Push(it) }

// begin starts the trial of an item.
func (t *trials) begin(it *item) *trial {
	t.current = &trial{item: it, recorded: make(chan struct{}), over: make(chan struct{})}
	return t.current
}

// record notes the outcome of an item. It returns what is to be closed after the commit,
// or nil.
func (t *trials) record(it *item, o *Outcome) (over chan struct{}) {
	if t.dangerous(&o.Delivery) && o.State == outbox.StateBlocked {
		t.blocked[o.Delivery.Seq] = true
	}
	if t != nil && o.State == outbox.StateSent {
		t.sent++
	}
	return t.end(it)
}

// end ends the trial of an item, and returns what is to be closed after the commit. It
// returns nil if the item has no trial.
func (t *trials) end(it *item) (over chan struct{}) {
	if t == nil || t.current == nil || t.current.item != it {
		return nil
	}
	over, t.current = t.current.over, nil
	return over
}

func (t *trials) noneWaits() bool { return t.waiting.Len() == 0 }

// left reports whether there are dangerous messages.
func (t *trials) left() bool {
	return t.waiting.Len()+len(t.blocked) > 0 || t.current != nil
}

// running is the message that is published alone, or nil.
func (t *trials) running() *item {
	if t == nil || t.current == nil {
		return nil
	}
	return t.current.item
}

// abandoned is the message that was to be published alone, if its attempt is recorded.
func (t *trials) abandoned() *item {
	if t.running() == nil {
		return nil
	}
	select {
	case <-t.current.recorded:
		return t.current.item
	default:
		return nil
	}
}

// next takes the first waiting message whose destination takes a trial now.
func (t *trials) next(destinationOf func(*item) *destination) *item {
	for range t.waiting.Len() {
		it := t.waiting.Pop()
		if destinationOf(it).takesTrial(time.Now()) {
			return it
		}
		t.waiting.Push(it)
	}
	return nil
}

// cautious reports whether the process may crash by what it publishes next.
func (w *worker) cautious() bool {
	return w.trials != nil && time.Since(w.began) < w.r.relay.config.Lease
}

// survive has the store count crashes from zero again, once nothing dangerous has been in
// flight for as long as a lease lasts.
func (s *settler) survive() {
	now := time.Now()
	if s.w.inDanger() {
		s.lastDanger = now
	}
	if now.Sub(s.lastDanger) < s.w.r.relay.config.Lease || s.w.mayCrashLate() {
		return
	}
	if counter := s.w.can.deaths; counter != nil {
		counter.Survived()
	}
	s.survived = true
}

// inDanger reports whether dangerous messages are in flight.
func (w *worker) inDanger() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.trials.left()
}

// mayCrashLate reports whether a message that was received while the worker was cautious is still
// in flight, on a route whose calls can outlast a lease. It may yet crash the process again.
func (w *worker) mayCrashLate() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	oldest := w.inFlight.oldest()
	return w.r.rules.each && !oldest.IsZero() && oldest.Sub(w.began) < w.r.relay.config.Lease
}

// trialTick is how often a worker looks again for dangerous messages whose destination is away.
const trialTick = time.Second

// tryLoop publishes the dangerous messages.
func (w *worker) tryLoop() {
	again := time.NewTicker(trialTick)
	defer again.Stop()
	for {
		select {
		case <-w.danger:
		case <-again.C:
		case <-w.ctx.Done():
			return
		}
		for w.tryNext() {
		}
	}
}

// tryNext publishes the next dangerous message. It returns false if there is none, or if
// the worker has ended.
func (w *worker) tryNext() bool {
	w.r.mu.Lock()
	none := w.trials.noneWaits()
	w.r.mu.Unlock()
	if none {
		return false
	}
	if !w.r.trialTurn.take(w.ctx) {
		return false
	}
	defer w.r.trialTurn.release()
	hasTurn := w.r.relay.trialTurn.take(w.ctx)
	if !hasTurn {
		return false
	}
	defer func() {
		if hasTurn {
			w.r.relay.trialTurn.release()
		}
	}()
	began := time.Now()
	defer func() { w.spendOnTrials(time.Since(began)) }()
	w.r.mu.Lock()
	t, more := w.beginTrial(time.Now())
	w.r.mu.Unlock()
	w.r.logFailed()
	if t == nil {
		return more
	}
	select {
	case <-t.recorded:
	case <-w.ctx.Done():
		return false
	}
	w.r.mu.Lock()
	w.outletFor(&t.item.delivery.Message).pushSingle(t.item)
	w.kick()
	w.r.mu.Unlock()
	hasTurn = w.awaitTrial(t)
	return w.ctx.Err() == nil
}

// beginTrial takes the next dangerous message and records an attempt. Without a trial but
// with more, the message had its outcome at once.
func (w *worker) beginTrial(now time.Time) (t *trial, more bool) {
	it := w.trials.next(func(it *item) *destination { return w.outletFor(&it.delivery.Message).to })
	if it == nil || w.ending {
		return nil, false
	}
	d := it.delivery
	if w.expire(it, now) {
		return nil, true
	}
	if d.Attempts >= w.r.Retry.MaxAttempts {
		w.giveUpOn(it)
		return nil, true
	}
	t = w.trials.begin(it)
	w.logTrial(d, now)
	w.recordTrialAttempt(it)
	w.ledger.tell(t.recorded)
	return t, true
}

// recordTrialAttempt records the attempt that counts if the process crashes now.
func (w *worker) recordTrialAttempt(it *item) {
	w.recordRunningAttempt(it, fmt.Sprintf(
		"sent alone, because the relay crashed %d times in a row; if it crashes again, this message is the cause", w.trials.crashes))
}

// recordRunningAttempt records an attempt that has not ended, so that it counts if the process does. The
// message stays in flight.
func (w *worker) recordRunningAttempt(it *item, why string) {
	closes := w.recordKept(it, Outcome{State: outbox.StateRetrying, Attempts: it.delivery.Attempts + 1, Error: why})
	if closes && w.order.leads(it) {
		w.blockFollowers(it)
	}
}

// isExhausted reports whether a crash or a stop has ended the message's last attempt.
func (w *worker) isExhausted(d *Delivery) bool {
	return (w.trials != nil || w.left.bySeq[d.Seq] != nil) && d.Parked && d.Attempts >= w.r.Retry.MaxAttempts
}

// giveUpOn fails a message whose attempts were all recorded before they were made, and
// whose outcome was never recorded.
func (w *worker) giveUpOn(it *item) {
	cause := "the relay crashed while it sent this message"
	if w.left.bySeq[it.delivery.Seq] != nil {
		cause = "the handler had not returned after its timeout when its relay stopped"
	}
	o := Outcome{State: outbox.StateFailed, Attempts: it.delivery.Attempts,
		Error: fmt.Sprintf("%s, in the last of %d attempts", cause, it.delivery.Attempts)}
	w.r.failed.add(w.shard, it.delivery, o)
	w.refused(it, o)
}

// recordKept records something about a message that stays in flight. It reports whether the
// message blocks its key from now on.
func (w *worker) recordKept(it *item, o Outcome) (closes bool) {
	o.Kept, o.Delivery = true, *it.delivery
	closes = w.order.record(it, &o)
	it.parked()
	w.ledger.add(&o, it.size)
	return closes
}

// trialPublished notes that the Publish call of a trial has ended. If the message has no
// outcome, its destination is away, and the attempt is taken back.
func (w *worker) trialPublished(it *item) {
	if over := w.trials.end(it); over != nil {
		w.takeBack(it)
		w.ledger.tell(over)
	}
}

// takeBack takes back the attempt that was recorded before the trial.
func (w *worker) takeBack(it *item) {
	w.recordKept(it, Outcome{State: outbox.StatePending, Attempts: it.delivery.Attempts, RetryAfter: time.Millisecond})
}

// abandonTrial takes the attempt of the last trial back if the message was never
// published. The worker calls it at its end, when nothing is being published any more.
func (w *worker) abandonTrial() {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	it := w.trials.abandoned()
	if it != nil && !w.deadline.IsZero() && w.publishing == 0 {
		w.takeBack(it)
	}
}
