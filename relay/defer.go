package relay

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/budget"
)

// A deferred message leaves the memory without an outcome. It stays unsettled in its lease, so the next
// relay of any version reads it again, and retention keeps it. The worker remembers only its number, and
// reloads it when its key or flow has room (reload.go).
//
// The messages of a key keep this order: parked, in memory, deferred, unread.

// pinned has the deferred messages that cannot be reloaded, and therefore stay in memory.
type pinned struct {
	items map[int64]*item // by number
	slots int
}

func (w *worker) pin(it *item) {
	w.aside.pinned.items[it.delivery.Seq] = it
	w.aside.pinned.slots += w.r.budget.Slots(it.size)
}

// unpin returns nil if the message is not pinned.
func (w *worker) unpin(seq int64) *item {
	it := w.aside.pinned.items[seq]
	if it != nil {
		delete(w.aside.pinned.items, seq)
		w.aside.pinned.slots -= w.r.budget.Slots(it.size)
	}
	return it
}

// mayDefer reports whether the worker can have a list for the owner.
func (w *worker) mayDefer(o aside.Owner) bool {
	if w.can.reloader == nil {
		return false
	}
	lists := w.aside.Deferred.Lists()
	return lists[o] != nil || o == aside.Owner{Flow: pooled} || len(lists) < w.r.asideLimits.MaxLists()
}

// deferrable reports whether a message and its followers can be reloaded without loss of information.
func (w *worker) deferrable(it *item) bool {
	for ; it != nil; it = it.turn.next {
		if !it.reloadable() {
			return false
		}
	}
	return true
}

func (it *item) reloadable() bool {
	return !it.delivery.Parked && it.delivery.State == outbox.StatePending && !it.mayHaveArrived()
}

// anyReloadable reports whether deferring a message and those behind it would free any memory.
func (it *item) anyReloadable() bool {
	for ; it != nil; it = it.turn.next {
		if it.reloadable() {
			return true
		}
	}
	return false
}

// deferAll defers messages that have left their outlets and keys. Each key's messages are in order.
func (w *worker) deferAll(o aside.Owner, items []*item) {
	// The list gets the order of receipt, so that a part of it has many keys.
	slices.SortFunc(items, func(a, b *item) int { return cmp.Compare(a.admitted, b.admitted) })
	refs := make([]aside.Ref, len(items))
	for i, it := range items {
		refs[i] = it.ref()
	}
	w.aside.Deferred.Prepend(o, refs)
	l := w.aside.Deferred.Lists()[o]
	var freed budget.Room
	for _, it := range items {
		w.unloadOrPin(it, l, &freed)
	}
	w.r.aside.Use(aside.Deferred, len(items))
	w.release(freed)
}

// deferBehind defers a new message if its key or flow has deferred ones, and adds its room to freed. It returns
// false otherwise.
func (w *worker) deferBehind(it *item, freed *budget.Room) bool {
	l := w.listFor(it)
	if l == nil {
		return false
	}
	w.aside.Deferred.Append(l, it.ref())
	w.unloadOrPin(it, l, freed)
	return true
}

// unloadOrPin frees the memory of a message that has joined a list, and adds its room to freed. One that cannot be
// reloaded stays, and too many of those have the list parked.
func (w *worker) unloadOrPin(it *item, l *aside.List, freed *budget.Room) {
	if it.reloadable() {
		it.unload(freed)
		return
	}
	it.turn.end()
	w.pin(it.detach())
	if w.aside.pinned.slots > w.r.page/4 {
		l.Parking = true
	}
}

// listFor returns the list that a new message must join, or nil.
func (w *worker) listFor(it *item) *aside.List {
	d, deferred := it.delivery, &w.aside.Deferred
	if deferred.Len() == 0 || d.Place != PlaceNext {
		return nil
	}
	takesTurn := d.State == outbox.StatePending || d.State == outbox.StateFailed
	if !takesTurn || w.ledger.hasAcknowledged(d) {
		return nil
	}
	if l := deferred.ListOf(it.key); l != nil {
		return l
	}
	if !w.deferrable(it) || w.hasInheritedCall(it) {
		return nil
	}
	return deferred.Lists()[aside.Owner{Destination: w.r.destinationOf(&d.Message), Flow: w.r.flowOf(it)}]
}

func (it *item) ref() aside.Ref {
	return aside.Ref{Seq: it.delivery.Seq, Key: it.key, Size: it.size}
}

// unload frees the memory of a deferred message, and adds its room to freed.
func (it *item) unload(freed *budget.Room) {
	freed.Messages++
	freed.Bytes += it.size
	it.ended()
}

// release gives the room of unloaded messages back.
func (w *worker) release(freed budget.Room) {
	if freed.Messages > 0 {
		w.r.review(time.Now()) // a reader must not take the room that reloads need
		w.inFlight.remove(freed.Messages, freed.Bytes)
		w.r.budget.Release(freed.Messages, freed.Bytes)
	}
}
