package relay

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/budget"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// reload is a plan to bring deferred messages back.
type reload struct {
	lists  map[*schedule.List]int // how many of each
	seqs   []int64                // without the pinned messages
	room   budget.Room            // reserved for seqs
	denied bool                   // there was no room for some
}

// reloadLoop brings deferred messages back until the worker ends. The error is the lease's.
func (w *worker) reloadLoop() error {
	for {
		select {
		case <-w.mayReload:
		case <-w.ctx.Done():
			return nil
		}
		w.r.mu.Lock()
		plan := w.planReload(time.Now())
		w.r.mu.Unlock()
		if len(plan.lists) == 0 {
			if backoff.Pause(w.ctx, settleSoon); plan.denied {
				w.r.budget.AwaitRelease(w.ctx)
				signal(w.mayReload)
			}
			continue
		}
		deliveries, err := w.load(plan.seqs)
		if err != nil {
			w.r.budget.Received(plan.room, 0, 0)
			if w.ctx.Err() != nil || errors.Is(err, coverage.ErrOutdated) {
				return nil
			}
			return fmt.Errorf("reload: %w", err)
		}
		w.r.mu.Lock()
		w.readmit(plan, deliveries, time.Now())
		w.kick()
		w.r.mu.Unlock()
		w.r.failed.report(w.r.log)
	}
}

// load reads messages in the order of their numbers. If one is gone, the lease ends, and the next one
// deals with it as with any unsettled number that has no row.
func (w *worker) load(seqs []int64) (all []Delivery, err error) {
	for slices.Sort(seqs); len(all) < len(seqs); {
		part, err := w.can.reloader.Reload(w.ctx, seqs[len(all):])
		if err != nil {
			return nil, err
		}
		all = append(all, part...)
		if n := len(all); len(part) == 0 || all[n-1].Seq != seqs[n-1] {
			return nil, errors.New("an unsent message was deleted from the message table")
		}
	}
	return all, nil
}

// planReload chooses up to a page of messages, and reserves their room. The caller holds the route's mutex.
func (w *worker) planReload(now time.Time) reload {
	r := w.r
	plan := reload{lists: map[*schedule.List]int{}}
	quota, spare, oldest := r.quota(), r.spareSlots(), w.oldestList()
	for _, l := range w.deferred.Lists() {
		if w.fragments >= maxFragments && l != oldest && !l.Parking {
			continue
		}
		slots, more := w.demand(l, quota)
		if more {
			slots = max(slots, min(spare, r.page))
			plan.denied = plan.denied || slots <= 0
		}
		if l.Owner.Class == schedule.Doubted && w.wantsNewest {
			w.deferred.PromoteNewest(l, 4*r.budget.MaxMessages()) // the latest evictions are at the front
			slots = max(slots, 1)
		}
		for seq, size := range l.All() {
			if slots <= 0 || len(plan.seqs) >= r.page || plan.room.Bytes >= PageBytes {
				break
			}
			if w.pinned[seq] == nil {
				// Pinned messages could otherwise keep the room from the ones that they wait for.
				force := len(plan.seqs) == 0 && w.inFlight.messages == len(w.pinned)
				if !r.budget.TryReserve(&plan.room, size, force) {
					plan.denied = true
					break
				}
				plan.seqs = append(plan.seqs, seq)
			}
			plan.lists[l]++
			slots, spare = slots-r.budget.Slots(size), spare-r.budget.Slots(size)
		}
	}
	if len(plan.lists) > 0 {
		w.wantsNewest = false
	} else if plan.denied {
		r.evict(now) // only before a pause, or reloads and evictions could undo each other in a busy loop
	}
	return plan
}

// spareSlots returns how many more slots messages can take before a shard may have to stop reading.
func (r *route) spareSlots() int {
	messages, bytes := 0, int64(0)
	for _, w := range r.workers {
		messages, bytes = messages+w.inFlight.messages, bytes+w.inFlight.bytes
	}
	return 3*r.sharedRoom() - max(messages, r.budget.Slots(bytes))
}

func (w *worker) oldestList() (oldest *schedule.List) {
	for _, l := range w.deferred.Lists() {
		if oldest == nil || l.First() < oldest.First() {
			oldest = l
		}
	}
	return oldest
}

// demand returns how many slots the owner of a list needs, once it has less than half of its quota. more
// means that it has a use for spare room, too.
func (w *worker) demand(l *schedule.List, quota int) (slots int, more bool) {
	r, used := w.r, 0
	if key := l.Owner.Key; key == "" {
		o := w.outlet(l.Owner.Destination)
		used = r.slotsOf(quota, o.queue.Line(l.Owner.Flow).Items()...)
		if used == 0 && o.to.isAway() && o.to.inFlight() {
			return 0, false
		}
		used += o.followerSlots(l.Owner.Flow, quota)
		if l.Parking && r.parkable > 0 && w.pinnedSlots > 0 && w.ledger.empty() {
			used = 0
		}
		more = l.Parking && r.parkable > 0 || o.to.underused()
	} else if !w.order.isClosed(key) { // otherwise they are parked as blocked
		if used = r.slotsOf(quota, w.order.heads[key]); l.Parking {
			w.overflowing[key] = struct{}{}
		}
	} else if !w.ledger.empty() {
		return 0, false
	}
	if used > quota/2 {
		return 0, more
	}
	return quota - used, more
}

// followerSlots counts, up to about limit, the slots of the messages that wait for a flow's running calls.
func (o *outlet) followerSlots(f schedule.Flow, limit int) (n int) {
	for _, c := range o.to.calls {
		if c.outlet == o && c.flow == f {
			for _, head := range c.heads() {
				n += o.w.r.slotsOf(limit-n, head.turn.next)
			}
		}
	}
	return n
}

// readmit takes reloaded messages in. An eviction may have put others before them meanwhile. Then they
// stay deferred.
func (w *worker) readmit(plan reload, deliveries []Delivery, now time.Time) {
	items, bytes := w.newItems(deliveries, now)
	w.r.budget.Received(plan.room, len(items), bytes)
	admitted := make([]bool, len(items))
	for l, n := range plan.lists {
		for ; n > 0 && l.Len() > 0; n-- {
			it := w.pinned[l.First()]
			if it != nil {
				delete(w.pinned, l.First())
				w.pinnedSlots -= w.r.budget.Slots(it.size)
			} else if i, found := slices.BinarySearch(plan.seqs, l.First()); found {
				it, admitted[i] = &items[i], true
			} else {
				break
			}
			w.deferred.Pop(l)
			if it.delivery.State == outbox.StateScheduled { // the store's clock was set back
				it.delivery.State = outbox.StatePending
			}
			it.doubted, it.overShare = l.Owner.Class == schedule.Doubted, l.Parking && l.Owner.Key == ""
			it.pooled = it.doubted && w.outlet(l.Owner.Destination).to.staysPooled(l.Owner.Flow)
			w.decide(it, now)
		}
	}
	for i := range items {
		if !admitted[i] {
			w.unload(&items[i])
		}
	}
	w.releaseUnloaded()
}
