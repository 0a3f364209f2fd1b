package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay/internal/schedule"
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

// allFlows stands for the whole outlet, whose messages were parked because the destination was away.
var allFlows = schedule.Flow{Class: schedule.Classes}

// recallSet has the numbers of one flow's parked messages.
type recallSet struct {
	outlet *outlet
	flow   schedule.Flow
	seqs   map[int64]struct{}
	asked  int       // recalled, and not back yet
	at     time.Time // of the last recall
}

// mayRecall notes that the message with this number is parked as pending, until its flow has room.
func (o *outlet) mayRecall(f schedule.Flow, seq int64) {
	if o.recalls == nil {
		o.recalls = map[schedule.Flow]*recallSet{}
	}
	s := o.recalls[f]
	if s == nil {
		o.w.parkedFlows++
		s = &recallSet{outlet: o, flow: f, seqs: map[int64]struct{}{}}
		o.recalls[f] = s
	}
	s.seqs[seq], o.w.recallSets[seq], o.w.r.recallable[o] = struct{}{}, s, struct{}{}
}

// cameBack notes that a message is in flight again. It may also have become due by itself.
func (s *recallSet) cameBack(seq int64) (recalled bool) {
	delete(s.outlet.w.recallSets, seq)
	if _, waits := s.seqs[seq]; waits {
		s.remove(seq)
		return false
	}
	s.asked--
	return true
}

func (s *recallSet) remove(seq int64) {
	if delete(s.seqs, seq); len(s.seqs) == 0 {
		delete(s.outlet.recalls, s.flow)
		s.outlet.w.parkedFlows--
	}
}

// callBack recalls parked messages of flows that have less than half of their quota in flight. It runs
// after each settle. A flow that has less to do always has an outcome to settle. The caller holds mu.
func (r *route) callBack(now time.Time) {
	if len(r.recallable) == 0 {
		return
	}
	quota := r.quota()
	for o := range r.recallable {
		switch {
		case len(o.recalls) == 0 || o.w.ending || r.destinations[o.to.name] != o.to:
			delete(r.recallable, o)
		case !o.to.isAway() && len(o.w.recalled) == 0:
			if seqs := o.chooseRecalls(quota, now); len(seqs) > 0 {
				o.w.recalled <- seqs // has room: only callers that hold the route's mutex send to it
			}
		}
	}
}

func (o *outlet) chooseRecalls(share int, now time.Time) (seqs []int64) {
	for f, s := range o.recalls {
		quota, used := min(share, o.w.parkedQuota()), len(o.queue.Line(f).Items())
		if f == allFlows {
			quota, used = share, o.queue.Len(schedule.Live)+o.queue.Len(schedule.Doubted)
		} else if r := o.w.r; o.to.waiting() < r.Concurrency { // calls are about to be idle
			quota = max(quota, min(2*share, 4*o.w.parkedQuota()))
		}
		if now.Sub(s.at) > waitAtLeast { // an operator may have discarded them
			s.asked = 0
		}
		if used += max(s.asked, 0); used > quota/2 {
			continue
		}
		for seq := range s.seqs {
			if used++; used > quota || len(seqs) == mostRecalled {
				break
			}
			s.remove(seq)
			seqs, s.asked, s.at = append(seqs, seq), s.asked+1, now
		}
	}
	return seqs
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

// recallForNext makes the parked messages due that only wait for their turn, or all if this relay hands the
// shard over while it cannot send. The next relay does not know why they wait. Call it after the last settle.
func (w *worker) recallForNext() error {
	r := w.r
	_, paused := r.share.state()
	yielded := r.choice.Status().Yielded || contract.HasYielded(w.ctx)
	var seqs []int64
	r.mu.Lock()
	_, stuck := r.awayState()
	all := yielded || stuck && !paused && !r.relay.stopping() && r.relay.once == nil
	for seq, s := range w.recallSets {
		if all || s.flow != allFlows || !s.outlet.to.isAway() {
			seqs = append(seqs, seq)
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
