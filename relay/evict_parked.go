package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// A lease hands out only so many parked messages, so they have a room of their own to divide. Everything in
// this file needs the route's mutex.

// parkedRoom returns how many parked messages the slow flows of a shard may have in flight. It stays well below
// what a lease hands out of each kind; see contract.ParkedLimiter.
func (r *route) parkedRoom() int { return max(r.page/8, r.Concurrency/2, 2) }

// parkedQuota returns the part of it for one flow.
func (w *worker) parkedQuota() int { return max(w.r.parkedRoom()/max(w.parkedFlows, 1), 2) }

// evictParked shortens slow lines of parked messages. The retries of other flows would wait behind them
// in the store, even if the memory has room.
func (w *worker) evictParked(now time.Time) {
	r := w.r
	if len(w.back) < r.parkedRoom() || w.can.recaller == nil || w.ending || now.Before(w.nextEviction) {
		return
	}
	w.nextEviction = now.Add(minSlowAfter)
	parked := map[*line]int{}
	for _, o := range w.outlets {
		for _, l := range o.queue.Lines() {
			if o.to.isAway() || !o.to.mayEvict(l.Flow().Class) || now.Sub(l.Items()[0].page.at) < slowAfter {
				continue
			}
			for _, it := range l.Items() {
				if it.wasParked() {
					parked[l]++
				}
			}
		}
	}
	share := schedule.FairShare(slices.Collect(maps.Values(parked)), r.parkedRoom())
	for l, n := range parked {
		if !exceeds(n, share) || r.parkable <= 0 {
			continue
		}
		kept := 0
		for _, it := range l.Shard().remove(func(it *item) bool {
			if !it.wasParked() || it == w.trials.running() {
				return false
			}
			kept++
			return kept > share
		}, l) {
			l.Shard().parkOverShare(it, l.Flow(), now)
		}
	}
}

// wasParked reports whether the message comes from the parked ones, and was not just scheduled.
func (it *item) wasParked() bool { return it.delivery.Place != PlaceNext }
