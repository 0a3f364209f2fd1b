package relay

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// keyOrder decides whose turn it is among the messages of each key on one shard.
//
// Only the first message of a key may be published: its head. It may take followers along in a
// run or a handler's batch. When the broker has acknowledged the head, the next one follows. Any other
// outcome blocks the followers, or lets them go on once it is committed.
//
// keyOrder does no I/O and has no lock.
type keyOrder struct {
	hold bool // a failed message keeps its key closed

	// route.mu guards what follows.

	heads  map[string]*item      // by key
	free   map[string]*item      // heads among the messages without a place in their key's order
	closed map[string]*closedKey // keys that parked messages block

	// awaiting are the closed keys that await a left call, each with the time when that was found ended; see postpone.go.
	awaiting map[string]time.Time
}

// closedKey is a key with parked messages in its way.
type closedKey struct {
	parked int       // how many
	again  returning // those of them that come again
	failed []int64   // the numbers of the failed ones, which hold the key; see held.go
}

// turn is the part of an item that belongs to keyOrder.
type turn struct {
	next    *item  // waits behind it
	last    *item  // of the head of several followers: the last of them
	behind  int32  // of a head: the number of its followers
	window  window // of a head
	head    bool   // others of the key wait for it
	counted bool   // closedKey.parked counts it
	free    bool   // it has no place in its key's order
}

// end takes a head out of its line.
func (t *turn) end() { *t = turn{counted: t.counted, free: t.free} }

// orderDecision says what may happen to a message that has come in.
type orderDecision int8

const (
	publishNow        orderDecision = iota // it may be published
	followHead                             // it waits for the head of its key
	blockBehindParked                      // parked messages of its key come first
)

func newKeyOrder(hold bool, closedKeys map[string]int) keyOrder {
	o := keyOrder{hold: hold, heads: make(map[string]*item), free: make(map[string]*item), closed: make(map[string]*closedKey)}
	o.awaiting = map[string]time.Time{}
	for key, n := range closedKeys {
		o.closed[key] = &closedKey{parked: n}
	}
	return o
}

// enter initializes the item's turn from its place in the store. Call it before any other method gets the item.
func (o *keyOrder) enter(it *item) {
	place := it.delivery.Place
	it.turn = turn{counted: it.key != "" && place == storage.PlaceKept, free: place == storage.PlaceNone}
	if c := o.closed[it.key]; c != nil { // a failed message comes again when an operator has acted
		c.failed = slices.DeleteFunc(c.failed, func(seq int64) bool { return seq == it.delivery.Seq })
	}
}

// admit lines a message up that is to be published.
func (o *keyOrder) admit(it *item) orderDecision {
	if it.key == "" {
		return publishNow
	}
	if o.mustWait(it) {
		return blockBehindParked
	}
	heads := o.headsOf(it)
	head := heads[it.key]
	if head == nil {
		it.turn.head = true
		heads[it.key] = it
		return publishNow
	}
	it = it.detach()
	if head.turn.last == nil {
		head.turn.next = it
	} else {
		head.turn.last.turn.next = it
	}
	head.turn.last = it
	head.turn.behind++
	return followHead
}

// mustWait reports whether parked messages stand in the item's way.
func (o *keyOrder) mustWait(it *item) bool {
	if len(o.closed) == 0 || it.turn.free {
		return false
	}
	c := o.closed[it.key]
	return c != nil && !o.awaitsCall(it.key) && (!it.turn.counted || c.again.mustWait(it.delivery))
}

// headsOf are the heads that the item belongs to. Messages without a place in their key's
// order wait only for each other.
func (o *keyOrder) headsOf(it *item) map[string]*item {
	if it.turn.free {
		return o.free
	}
	return o.heads
}

// next ends the turn of a head and returns the message that follows it, or nil.
func (o *keyOrder) next(head *item) *item {
	if !head.turn.head {
		return nil
	}
	heads, next := o.headsOf(head), head.turn.next
	if next == nil {
		delete(heads, head.key)
		return nil
	}
	if head.turn.last != next {
		next.turn.last = head.turn.last
	}
	next.turn.head = true
	next.turn.behind = head.turn.behind - 1
	next.turn.window = head.turn.window.grown()
	head.turn.end()
	heads[next.key] = next
	return next
}

// record notes what an outcome does to the key. It reports whether the message blocks
// its key from now on.
func (o *keyOrder) record(it *item, out *storage.Outcome) (closes bool) {
	if it.key == "" {
		return false
	}
	if !out.Closes(o.hold) {
		if it.turn.counted {
			o.reopen(it)
		}
		return false
	}
	c := o.closed[it.key]
	if c == nil {
		c = &closedKey{}
		o.closed[it.key] = c
	}
	if out.State != outbox.StateBlocked {
		c.again.addUnsent(it.delivery)
	}
	if out.State == outbox.StateFailed {
		c.failed = append(c.failed, it.delivery.Seq)
	}
	if !it.turn.counted {
		it.turn.counted = true
		c.parked++
	}
	return true
}

// reopen takes a parked message out of its key's way.
func (o *keyOrder) reopen(it *item) {
	c := o.closed[it.key]
	if c == nil {
		return
	}
	c.again.remove(it.delivery.Seq)
	c.parked--
	if c.parked <= 0 {
		delete(o.closed, it.key)
		delete(o.awaiting, it.key)
	}
}

// split ends the turn of a head that blocks its key now, and returns its followers, which
// are to be blocked.
func (o *keyOrder) split(head *item) (followers []*item) {
	delete(o.heads, head.key)
	for f := head.turn.next; f != nil; {
		next := f.turn.next
		f.turn.next, f.turn.last = nil, nil
		if f.turn.counted {
			o.closed[head.key].again.addFollower(f.delivery)
		}
		followers = append(followers, f)
		f = next
	}
	head.turn.end()
	return followers
}

// cutAfter removes and returns the followers behind last, which is the head or one of its followers.
func (o *keyOrder) cutAfter(head, last *item) (cut []*item) {
	for f := last.turn.next; f != nil; f = f.turn.next {
		cut = append(cut, f)
	}
	last.turn.next, head.turn.last = nil, nil
	if last != head {
		head.turn.last = last
	}
	head.turn.behind -= int32(len(cut))
	return cut
}

// remove forgets a message that is not parked, and its followers. It appends them to items.
func (o *keyOrder) remove(head *item, items []*item) []*item {
	delete(o.heads, head.key)
	return append(append(items, head), o.cutAfter(head, head)...)
}

// isClosed reports whether new messages of the key are blocked.
func (o *keyOrder) isClosed(key string) bool { return o.closed[key] != nil && !o.awaitsCall(key) }

// isHeld reports whether a failed message stands in the item's way.
func (o *keyOrder) isHeld(it *item) bool {
	c := o.closed[it.key]
	return c != nil && len(c.failed) > 0 && !it.turn.free
}

// length counts the messages of a key that are in flight or parked in its way.
func (o *keyOrder) length(key string) (n int) {
	if head := o.heads[key]; head != nil {
		n = head.lineLength()
	}
	if c := o.closed[key]; c != nil {
		n = max(n, c.parked)
	}
	if head := o.free[key]; head != nil {
		n += head.lineLength()
	}
	return n
}

// keysWith returns the keys that have at least this length, except those that a failed message holds.
func (o *keyOrder) keysWith(length int) map[string]struct{} {
	keys := map[string]struct{}{}
	for _, heads := range []map[string]*item{o.heads, o.free} {
		for key, head := range heads {
			if head.lineLength() >= length {
				keys[key] = struct{}{}
			}
		}
	}
	for key, c := range o.closed {
		if c.parked >= length && len(c.failed) == 0 {
			keys[key] = struct{}{}
		}
	}
	return keys
}

// leads reports whether others of its key wait for the item.
func (o *keyOrder) leads(it *item) bool { return it.turn.head }

// lineLength counts the message and, if it is a head, its followers.
func (it *item) lineLength() int { return 1 + int(it.turn.behind) }

// runningLength counts a head and the followers that are in its call.
func (it *item) runningLength() int {
	n := 1
	for f := it.turn.next; f != nil && f.accompanies; f = f.turn.next {
		n++
	}
	return n
}

// returning contains the messages of a key that this worker has already had in flight and that
// will come again. One of them was not sent. The others were behind it, and the store handed
// them out before it learned of that. No message of the key that arrived later may pass
// them. The message that arrived first is at the front.
type returning []waiting

// waiting is one message in the list.
type waiting struct {
	seq, arrival int64
	// waited means that the message came again and had to wait, after the last time that
	// any message ended unsent or an earlier one was blocked. Outcomes commit in order. So if it
	// comes once more, the store has no earlier message of the key left.
	waited bool
}

// mustWait reports whether a message that has come must wait. If not, it leaves the list.
func (l *returning) mustWait(d *storage.Delivery) bool {
	if i := l.index(d.Seq); i >= 0 {
		waited := (*l)[i].waited
		*l = slices.Delete(*l, i, i+1)
		if waited {
			*l = slices.DeleteFunc(*l, func(w waiting) bool { return w.arrival < d.Arrival })
		}
	}
	if len(*l) == 0 || (*l)[0].arrival >= d.Arrival {
		return false
	}
	l.insert(waiting{d.Seq, d.Arrival, true})
	return true
}

// addUnsent puts a message that was not sent into the list. The others wait for it.
func (l *returning) addUnsent(d *storage.Delivery) {
	l.remove(d.Seq)
	for i := range *l {
		(*l)[i].waited = false
	}
	l.insert(waiting{d.Seq, d.Arrival, false})
}

// addFollower puts a message that is in flight into the list. It must wait for another one that is
// also in flight.
func (l *returning) addFollower(d *storage.Delivery) {
	l.remove(d.Seq)
	l.insert(waiting{d.Seq, d.Arrival, false})
}

// remove removes a message from the list.
func (l *returning) remove(seq int64) {
	if i := l.index(seq); i >= 0 {
		*l = slices.Delete(*l, i, i+1)
	}
}

// index returns the position of a message in the list, or -1.
func (l returning) index(seq int64) int {
	return slices.IndexFunc(l, func(w waiting) bool { return w.seq == seq })
}

// insert adds a message at the position of its arrival.
func (l *returning) insert(w waiting) {
	i, _ := slices.BinarySearchFunc(*l, w, func(a, b waiting) int { return cmp.Compare(a.arrival, b.arrival) })
	for later := i; later < len(*l); later++ { // the store may hand them out before it has this one back
		(*l)[later].waited = false
	}
	*l = slices.Insert(*l, i, w)
}
