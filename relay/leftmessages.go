package relay

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay/internal/aside"
)

// The next holder of a shard watches the calls that a stop has left behind; see leftcalls.go. Their messages come
// back by themselves a lease after the drain. The worker recalls them earlier if the inbox has them, if their
// relay reports that the call has failed, or once that relay has been off the roster for a lease.

// leftMessages are the messages of calls that earlier leases have left behind. The maps are filled before the first
// Receive, and do not change afterwards.
type leftMessages struct {
	calls map[aside.LeftCall]*leftCall
	bySeq map[int64]*leftCall
	byKey map[string]*leftKey

	// asking, of capacity one, is full while the watcher asks the inbox. It guards leftCall.isBack.
	asking chan struct{}
}

// leftCall is a call of another relay. The route's mutex guards it.
type leftCall struct {
	first     uuid.UUID // the message about which the watcher asks the inbox
	isBack    bool      // the worker has received that message
	seqs      []int64
	committed bool // the inbox has its messages
	failed    bool
	goneSince time.Time // zero: its relay is on the roster
	recalled  bool
}

// leftKey is a key in a leftCall. The route's mutex guards it.
type leftKey struct {
	call     *leftCall
	returned int // its parked messages that the worker has received
}

// add notes a parked message, if a stop has left it behind.
func (l *leftMessages) add(row contract.ParkedRow) {
	left, ok := aside.ParseLeftCall(row.Error)
	if !ok {
		return
	}
	if l.calls == nil {
		l.calls, l.bySeq, l.byKey = map[aside.LeftCall]*leftCall{}, map[int64]*leftCall{}, map[string]*leftKey{}
		l.asking = make(chan struct{}, 1)
	}
	if l.calls[left] == nil {
		l.calls[left] = &leftCall{first: left.First}
	}
	call := l.calls[left]
	call.seqs, l.bySeq[row.Seq] = append(call.seqs, row.Seq), call
	if row.Closes {
		l.byKey[row.Key] = &leftKey{call: call}
	}
}

// callOf returns the call that a delivery was in or has waited for, or nil.
func (l *leftMessages) callOf(d *Delivery) *leftCall {
	if key := l.byKey[d.Message.Key]; key != nil && d.Parked {
		return key.call
	}
	return l.bySeq[d.Seq]
}

// noteReturn ends the watcher's questions about a received message, and waits for the running one. A question
// briefly holds the inbox record, which anyone else would take for a running call.
func (l *leftMessages) noteReturn(d *Delivery) {
	if call := l.bySeq[d.Seq]; call != nil && call.first == d.Message.ID {
		l.asking <- struct{}{}
		call.isBack = true
		<-l.asking
	}
}

// mayHaveHung reports whether a delivery may have been in a call that did not succeed. Of each key, a batch
// had at most batchSize messages. Call it once for each delivery, with the route's mutex.
func (l *leftMessages) mayHaveHung(d *Delivery, batchSize int) bool {
	call := l.callOf(d)
	if call == nil || call.committed {
		return false
	}
	key := l.byKey[d.Message.Key]
	if key == nil {
		return true
	}
	key.returned++
	return key.returned <= batchSize
}

// watchLeftCalls recalls the messages of each call that has ended, until none is left or the worker ends.
func (w *worker) watchLeftCalls() {
	for open := true; open; {
		began := time.Now()
		for left, call := range w.left.calls {
			w.lookAtLeftCall(left, call)
		}
		open = w.recallLeftCalls()
		if open && !backoff.Pause(w.ctx, max(w.r.relay.shortCall()/2, 10*time.Since(began))) {
			return
		}
	}
}

// lookAtLeftCall asks the inbox, the roster and the reports. Only the goroutine of watchLeftCalls records their answers.
func (w *worker) lookAtLeftCall(left aside.LeftCall, call *leftCall) {
	if call.recalled || call.committed {
		return
	}
	w.left.asking <- struct{}{}
	committed := !call.isBack && w.isInInbox(call.first)
	<-w.left.asking
	live := w.r.relay.subscriptions.live(w.r.Name)
	_, isMember := live[left.Relay]
	failed := w.r.relay.hasReported(left.Relay, failedCallKey(w.r.Name, left.First), failedCallKey(w.r.Continue, left.First))

	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	call.committed, call.failed = committed, failed
	if live == nil || isMember {
		call.goneSince = time.Time{}
	} else if call.goneSince.IsZero() {
		call.goneSince = time.Now()
	}
}

// isInInbox also looks under the old name of a renamed handler. After an error, the next look asks again.
func (w *worker) isInInbox(id uuid.UUID) (found bool) {
	ctx, cancel := context.WithTimeout(w.ctx, w.r.relay.config.Lease/3)
	defer cancel()
	inbox, _ := w.r.can.inbox()
	if inbox.Recorded != nil {
		found, _ = inbox.Recorded(ctx, id)
	}
	if !found && w.r.Continue != "" && inbox.Handled != nil {
		handled, _ := inbox.Handled(ctx, w.r.Continue, []uuid.UUID{id})
		found = len(handled) > 0
	}
	return found
}

// hasReported reports whether another relay's Report.Sending has one of the keys.
func (r *Relay) hasReported(owner string, keys ...string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.reports[owner]
	return report != nil && slices.ContainsFunc(keys, func(key string) bool { return report.Sending[key] != "" })
}

// recallLeftCalls reports whether there are calls whose messages it has not recalled.
func (w *worker) recallLeftCalls() (open bool) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if len(w.recalled) > 0 {
		return true
	}
	var seqs []int64
	for _, call := range w.left.calls {
		isGone := !call.goneSince.IsZero() && time.Since(call.goneSince) >= w.r.relay.config.Lease
		if !call.recalled && (call.committed || call.failed || isGone) {
			call.recalled, seqs = true, append(seqs, call.seqs...)
		}
		open = open || !call.recalled
	}
	if len(seqs) > 0 {
		w.recalled <- seqs // has room: only callers that hold the route's mutex send to it
	}
	return open
}
