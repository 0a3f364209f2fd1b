package relay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/relay/internal/admission"
)

// A crash is charged to the message on trial, so a relay has one trial at a time. But the trial of a hung
// handler never ends, and would keep all other routes from theirs. So a long trial is suspended while another
// route wants the turn: its call goes on, but its attempt is taken back until the turn is free again.
// Within a route, trials never overlap, but one that keeps others waiting is given up once its call counts as hung.

// trialPatience is how long a trial keeps the turn from other routes.
const trialPatience = 2 * time.Second

// trialTurn is the right to have a recorded attempt for a trial. It is safe for concurrent use.
type trialTurn struct {
	taken   chan struct{} // of capacity one
	waiting atomic.Int32
}

func newTrialTurn() *trialTurn { return &trialTurn{taken: make(chan struct{}, 1)} }

// take waits for the turn. It returns false if ctx ends first.
func (t *trialTurn) take(ctx context.Context) bool {
	t.waiting.Add(1)
	defer t.waiting.Add(-1)
	select {
	case t.taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// takeIfFree takes the turn if nobody has it or waits for it.
func (t *trialTurn) takeIfFree() bool {
	select {
	case t.taken <- struct{}{}:
		return true
	default:
		return false
	}
}

func (t *trialTurn) isWanted() bool { return t.waiting.Load() > 0 }

func (t *trialTurn) release() { <-t.taken }

// awaitTrial waits until the outcome of a published trial is recorded, or the worker has ended. The caller
// has the relay's turn. It reports whether it still has.
func (w *worker) awaitTrial(t *trial) (hasTurn bool) {
	turn := w.r.relay.trialTurn
	patience := time.NewTicker(trialPatience)
	defer patience.Stop()
	hungAt := time.Now().Add(admission.HungAfter * w.r.relay.config.Lease)
	for hasTurn = true; ; {
		select {
		case <-t.over:
			return hasTurn
		case <-w.ended:
			return hasTurn
		case <-patience.C:
		}
		if time.Now().After(hungAt) && w.othersAwaitTrial() {
			w.recordDuringTrial(t, w.trialPublished)
			return hasTurn
		}
		if hasTurn && turn.isWanted() {
			w.recordDuringTrial(t, w.takeBack)
			turn.release()
			hasTurn = false
		} else if !hasTurn && turn.takeIfFree() {
			hasTurn = true
			w.recordDuringTrial(t, w.recordTrialAttempt)
		}
	}
}

func (w *worker) othersAwaitTrial() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return !w.trials.noneWaits() || w.r.trialTurn.isWanted()
}

// recordDuringTrial calls record unless the trial has ended, and waits for the commit.
func (w *worker) recordDuringTrial(t *trial, record func(*item)) {
	recorded := make(chan struct{})
	w.r.mu.Lock()
	isRunning := w.trials.current == t
	if isRunning {
		record(t.item)
		w.ledger.tell(recorded)
	}
	w.r.mu.Unlock()
	if !isRunning {
		return
	}
	select {
	case <-recorded:
	case <-w.ended:
	}
}
