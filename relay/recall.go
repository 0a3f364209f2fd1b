package relay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/postrider/postrider/internal/contract"
)

// Recaller is an optional interface of a Lease. With it, messages that were parked as
// pending come back as soon as their destination works again. Without it they come back
// when their wait is over.
type Recaller interface {
	// Recall makes the messages with the given numbers due at once, if they are parked as
	// pending. Others stay as they are. It may run at the same time as Receive, but not as
	// Settle. Recall does not keep the slice.
	//
	// The error is ErrFenced if another relay has taken the lease. In that case nothing has
	// changed. After any other error, except the end of the context, the Lease must not be
	// used any more.
	Recall(ctx context.Context, seqs []int64) error
}

// mostRecalled is the maximum number of messages that are recalled at once.
const mostRecalled = 1000

// mayRecall notes that the message with this number is parked as pending for the destination,
// and can be recalled. The caller holds the route's mutex.
func (o *outlet) mayRecall(seq int64) {
	if o.recallable == nil {
		o.recallable = make(map[int64]struct{})
	}
	o.recallable[seq] = struct{}{}
	o.to.r.mayRecall(o.to)
}

func (r *route) mayRecall(d *destination) { r.recallable[d] = struct{}{} }

// callBack recalls parked messages for destinations that work and have few messages in
// flight. It runs after each settle. A destination that is back, or has less to do, always
// has an outcome to settle. The caller holds mu.
func (r *route) callBack() {
	low := max(r.budget.maxMessages/16/max(len(r.stuck), 1), 1)
	for d := range r.recallable {
		if !d.callBack(low) {
			delete(r.recallable, d)
		}
	}
}

// callBack recalls parked messages if the destination works and has fewer than low messages
// waiting. It returns false if there was nothing to recall.
func (d *destination) callBack(low int) (some bool) {
	if d.isAway() || d.waiting() >= low {
		return true
	}
	for _, o := range d.outlets {
		some = o.callBack(min(2*low, mostRecalled)) || some
	}
	return some
}

// callBack asks for up to n messages, unless an earlier request has not been sent yet. It
// returns false if there was nothing to ask for.
func (o *outlet) callBack(n int) (some bool) {
	if len(o.recallable) == 0 {
		return false
	}
	if len(o.w.recalled) > 0 {
		return true
	}
	seqs := make([]int64, 0, min(n, len(o.recallable)))
	for seq := range o.recallable {
		if len(seqs) == cap(seqs) {
			break
		}
		delete(o.recallable, seq)
		seqs = append(seqs, seq)
	}
	o.w.recalled <- seqs // has room: only callers that hold the route's mutex send to it
	return true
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
		return fmt.Errorf("recall: %w", err)
	}
	return nil
}

// recallForNext makes the parked messages due if this relay hands the shard over while it cannot send.
// The next relay may be able to, but does not know why they wait. Call it after the last settle.
func (w *worker) recallForNext() error {
	r := w.r
	_, paused := r.share.state()
	yielded := r.choice.Status().Yielded || contract.HasYielded(w.ctx)
	var seqs []int64
	r.mu.Lock()
	if _, stuck := r.awayState(); yielded || stuck && !paused && !r.relay.stopping() && r.relay.once == nil {
		for _, o := range w.outlets {
			seqs = slices.AppendSeq(seqs, maps.Keys(o.recallable))
		}
	}
	r.mu.Unlock()
	for part := range slices.Chunk(seqs, mostRecalled) {
		if err := w.recall(part); err != nil {
			return err
		}
	}
	return nil
}
