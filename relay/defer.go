package relay

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/budget"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// A deferred message leaves the memory without an outcome. It stays unsettled in its lease, so the next
// relay of any version reads it again, and retention keeps it. The worker remembers only its number, and
// reloads it when its key or flow has room (reload.go).
//
// The messages of a key keep this order: parked, in memory, deferred, unread.
//
// Everything in this file needs the route's mutex.

// minLists is the least number of keys and flows that a worker can defer messages for.
const minLists = 32

// mayDefer reports whether the worker can have a list for the owner.
func (w *worker) mayDefer(o schedule.Owner) bool {
	lists := w.deferred.Lists()
	return w.can.reloader != nil && (lists[o] != nil || o == schedule.Owner{Flow: pooled} || len(lists) < max(w.r.page, minLists))
}

// deferrable reports whether a message and its followers can be reloaded without loss of information.
func (w *worker) deferrable(it *item) bool {
	for ; it != nil; it = it.turn.next {
		if it.delivery.Parked || it.delivery.State != outbox.StatePending || it.mayHaveArrived() {
			return false
		}
	}
	return true
}

// deferAll defers messages that have left their outlets and keys. Each key's messages are in order.
func (w *worker) deferAll(o schedule.Owner, items []*item) {
	// The list gets the order of receipt, so that a part of it has many keys.
	slices.SortFunc(items, func(a, b *item) int { return cmp.Compare(a.admitted, b.admitted) })
	refs := make([]schedule.Ref, len(items))
	for i, it := range items {
		refs[i] = it.ref()
		w.unload(it)
	}
	w.deferred.Prepend(o, refs)
	w.r.evictable -= len(items)
	w.releaseUnloaded()
}

// deferBehind defers a new message if its key or flow has deferred ones. It returns false otherwise.
func (w *worker) deferBehind(it *item) bool {
	d := it.delivery
	if w.deferred.Len() == 0 || d.Place != PlaceNext || d.State != outbox.StatePending && d.State != outbox.StateFailed || w.ledger.hasAcknowledged(d) {
		return false
	}
	l, deferrable := w.deferred.ListOf(it.key), w.deferrable(it)
	if l == nil && deferrable && !w.hasInheritedCall(it) {
		l = w.deferred.Lists()[schedule.Owner{Destination: w.r.destinationOf(&d.Message), Flow: w.r.flowOf(it)}]
	}
	if l == nil {
		return false
	}
	if w.deferred.Append(l, it.ref()); deferrable {
		w.unload(it)
		return true
	}
	it = it.detach()
	w.pinned[it.delivery.Seq] = it
	w.pinnedSlots += w.r.budget.Slots(it.size)
	l.Parking = l.Parking || w.pinnedSlots > w.r.page/4
	return true
}

func (it *item) ref() schedule.Ref {
	return schedule.Ref{Seq: it.delivery.Seq, Key: it.key, Size: it.size}
}

// unload frees the memory of a deferred message. releaseUnloaded frees its room.
func (w *worker) unload(it *item) {
	w.unreleased.Messages++
	w.unreleased.Bytes += it.size
	it.ended()
}

func (w *worker) releaseUnloaded() {
	if free := w.unreleased; free.Messages > 0 {
		w.unreleased = budget.Room{}
		w.r.review(time.Now()) // a reader must not take the room that reloads need
		w.inFlight.remove(free.Messages, free.Bytes)
		w.r.budget.Release(free.Messages, free.Bytes)
	}
}
