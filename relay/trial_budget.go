package relay

import (
	"time"

	"github.com/postrider/postrider/relay/internal/aside"
)

// After a crash, a whole backlog counts as read. But the cause was being published, so it is among the first
// messages of its flow. Trials therefore end after a short time, which doubles with each further crash.
// Afterwards, the first messages of a flow that shows up late still get one.

const (
	firstTrialTime = 2 * time.Second // for all shards of a route together
	// A message with attempts may have crashed the relay in a trial. Those get this many times as long.
	retriedTrialFactor = 10
	firstTrialsPerFlow = 2
	firstTrialFlows    = 8
	// maxTrialDoublings keeps a crash loop with another cause from slowing the relay for hours.
	maxTrialDoublings = 5
)

// trialBudget limits the trials of one worker. The route's mutex guards it.
type trialBudget struct {
	scale int
	spent time.Duration
	flows map[aside.Owner]int // dangerous messages so far
}

func newTrialBudget(crashes int) trialBudget {
	return trialBudget{scale: 1 << min(max(crashes-trialsAfter, 0), maxTrialDoublings), flows: map[aside.Owner]int{}}
}

// covers reports whether there is time left for the trial of a message.
func (b *trialBudget) covers(d *Delivery) bool {
	limit := firstTrialTime * time.Duration(b.scale)
	if d.Attempts > 0 {
		limit *= retriedTrialFactor
	}
	return b.spent < limit
}

// amongFirst counts a message, and reports whether it is one of the first of its flow.
func (b *trialBudget) amongFirst(flow aside.Owner) bool {
	if b.flows[flow] == 0 && len(b.flows) >= firstTrialFlows*b.scale {
		return false
	}
	b.flows[flow]++
	return b.flows[flow] <= firstTrialsPerFlow*b.scale
}

// holds reports whether a follower will need a trial. t may be nil.
func (t *trials) holds(d *Delivery) bool { return t.needed(d) && t.budget.covers(d) }

// needsTrial decides about a dangerous message whose turn has come in its key. The caller holds the route's mutex.
func (w *worker) needsTrial(it *item) bool {
	b, d := &w.trials.budget, it.delivery
	it.leading = !it.followed && b.amongFirst(aside.Owner{Destination: w.r.destinationOf(&d.Message), Flow: w.r.flowOf(it)})
	return it.leading || b.covers(d)
}

// spendOnTrials charges the time of a trial to all shards, and releases the messages that get none.
func (w *worker) spendOnTrials(took time.Duration) {
	r := w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.workers {
		if t := w.trials; t != nil {
			t.budget.spent += took
			for range t.waiting.Len() {
				// A released message may crash the relay during a trial. That must not fail an innocent one.
				if it := t.waiting.Pop(); it.leading && it.delivery.Attempts+1 < r.Retry.MaxAttempts || t.budget.covers(it.delivery) {
					t.waiting.Push(it)
				} else {
					w.enqueue(it)
				}
			}
			w.kick()
		}
	}
}
