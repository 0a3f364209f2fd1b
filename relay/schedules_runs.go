package relay

import (
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
)

// The runs of a schedule must neither pile up nor overlap. A route needs no expression for that, so it works also in a relay
// without the schedule. A run is superseded only by one that is known to exist, and never by the clock: the next time
// may get no run, because the schedule was removed or changed.
//
// Nor must the runs starve. Behind a queue that is longer than the interval, each one has a successor when its turn comes.
// So a worker supersedes runs only until the schedule's next time has one. Then the run whose turn it is gets its call.

const supersededError = "the schedule had a newer run before this one began"

// newestRuns has the time of each topic's newest run that the relay has received, or that the store has named. It is safe for
// concurrent use.
type newestRuns struct {
	mu sync.Mutex
	at map[string]time.Time
}

// note records a run, and returns the time of the newest one. It forgets a run from when the store's clock was ahead, which
// would supersede all true ones.
func (n *newestRuns) note(topic string, at, now time.Time) (newest time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.at == nil {
		n.at = map[string]time.Time{}
	}
	if known := n.at[topic]; at.After(known) || known.After(now.Add(schedules.ClockSlack)) {
		n.at[topic] = at
	}
	return n.at[topic]
}

// noteRun looks at a message that has come in. Requires route.mu.
func (w *worker) noteRun(d *storage.Delivery) {
	at, isRun := schedules.TimeOf(&d.Message)
	if !isRun {
		return
	}
	w.r.relay.schedules.newest.note(d.Message.Topic, at, w.lease.StoreTime())
	if _, known := w.firstRuns[d.Message.Topic]; !known && d.State == outbox.StatePending && d.Place != storage.PlaceNone {
		w.firstRuns[d.Message.Topic] = d.Seq
	}
}

// isSuperseded reports whether the message is a run that has not begun, and has a successor. A run that has begun keeps
// all its attempts, so a job that always fails or crashes ends as failed. Requires route.mu.
func (w *worker) isSuperseded(it *item) bool {
	d := it.delivery
	at, isRun := schedules.TimeOf(&d.Message)
	if !isRun {
		return false
	}
	mayHaveCrashed := w.lease.Deaths() > 0 && w.firstRuns[d.Message.Topic] == d.Seq
	isAskedFor := d.Place == storage.PlaceNone // an operator has replayed it, or retried it after its end
	newest := w.r.relay.schedules.newest.note(d.Message.Topic, at, w.lease.StoreTime())
	since, isSkipping := w.skipping[d.Message.Topic]
	starves := isSkipping && newest.After(since)
	return !d.Begun && !mayHaveCrashed && !isAskedFor && !starves && newest.After(at)
}

// supersede ends a run and its superseded followers in one settle. The next message takes their turn. Requires route.mu.
func (w *worker) supersede(it *item) {
	outcome := storage.Outcome{State: outbox.StateExpired, Error: supersededError}
	for next := it.turn.next; next != nil && w.isSuperseded(next) && !w.discarded(next); next = it.turn.next {
		w.record(it, outcome)
		it = w.order.next(it)
	}
	w.passTurn(it, outcome)
}

// endAtItsTurn is endIfObsolete for a message that would get the next call. Requires route.mu.
func (w *worker) endAtItsTurn(it *item) bool {
	if topic := it.delivery.Message.Topic; w.isSuperseded(it) && w.skipping[topic].IsZero() {
		w.skipping[topic] = w.lease.StoreTime()
	}
	return w.endIfObsolete(it)
}

// endSkipping notes that a call begins. Requires route.mu.
func (w *worker) endSkipping(items []*item) {
	for i := 0; len(w.skipping) > 0 && i < len(items); i++ {
		if m := &items[i].delivery.Message; schedules.IsRun(m) {
			delete(w.skipping, m.Topic)
		}
	}
}

// wouldOverlapRun reports whether the message is a run, and one in its key's other line has its turn, or is in the batch of
// a message that has. An operator has then retried or replayed one of the two. Requires route.mu.
func (w *worker) wouldOverlapRun(it *item) bool {
	if !schedules.IsRun(&it.delivery.Message) {
		return false
	}
	head := w.order.otherHead(it)
	if slices.Contains(w.postponed, head) {
		return false
	}
	for other := head; other != nil && (other == head || other.accompanies); other = other.turn.next {
		if schedules.IsRun(&other.delivery.Message) {
			return true
		}
	}
	return false
}
