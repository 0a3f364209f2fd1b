package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/schedule"
)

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
		seqs = w.aside.Recall(seqs, groups[move.Row], move.Slots, now)
	}
	return seqs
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
