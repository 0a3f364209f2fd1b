package relay

import (
	"math"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// A hot key, a busy tenant, a burst of refused messages or a slow destination would in the end take all
// the room for messages in flight. The route would stop reading, and the others would get nothing. So when
// the room is full, each key and flow that moves slowly keeps its fair share, and the rest is evicted:
//
//   - Most messages are deferred (defer.go). That writes nothing.
//   - The others are parked (parking.go).
//
// Room is measured in slots: a message takes one, and a large one takes several. Everything in this file
// needs the route's mutex, except makeRoom.

const (
	// slowAfter is how long a message may wait in the default room before its key or flow counts as slow.
	// A backlog that moves faster is left alone. A smaller room, or one with tenants, allows less.
	slowAfter, minSlowAfter = time.Second, 200 * time.Millisecond
	// minEvicted is the smallest number of slots from which a key or flow is worth an eviction.
	minEvicted = 3
)

// sharedRoom returns the slots that slow keys divide among themselves. Slow flows get as many. With the
// tolerance of exceeds, both take three eighths of the room. Readers reserve up to half, and leave an eighth
// for reloads.
func (r *route) sharedRoom() int { return max(r.budget.MaxMessages()/8, 1) }

// quota returns the slots of each key or flow that has evicted messages on a shard.
func (r *route) quota() int {
	owners := 0
	for _, w := range r.workers {
		owners += len(w.deferred.Lists()) + w.parkedFlows
	}
	return max(r.sharedRoom()/max(owners, 1), 2)
}

// slotsOf counts the slots of some heads and their followers, up to about limit.
func (r *route) slotsOf(limit int, heads ...*item) (n int) {
	for _, it := range heads {
		for ; it != nil; it = it.turn.next {
			if n += r.budget.Slots(it.size); n >= limit {
				return n
			}
		}
	}
	return n
}

// makeRoom runs while there is no room to receive messages.
func (r *route) makeRoom() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.evict(time.Now())
}

func (r *route) evict(now time.Time) {
	if r.review(now); r.evictable <= 0 || now.Before(r.nextEviction) {
		return
	}
	patience := minSlowAfter
	if r.TenantHeader == "" {
		patience = max(patience, slowAfter/DefaultInFlightMessages*time.Duration(min(r.budget.MaxMessages(), DefaultInFlightMessages)))
	}
	slow, before := now.Add(-patience), r.evictable
	r.parkUnavailable(now)
	if r.hasOlder(slow) {
		r.evictKeys(slow)
		r.evictFlows(slow, now)
	}
	if r.evictable == before {
		r.nextEviction = now.Add(patience / 4)
		return
	}
	for _, w := range r.workers {
		w.kick()
	}
}

// hasOlder reports whether a message in flight was received before the given time.
func (r *route) hasOlder(than time.Time) bool {
	for _, w := range r.workers {
		if oldest := w.inFlight.oldest(); !oldest.IsZero() && oldest.Before(than) {
			return true
		}
	}
	return false
}

// competes reports whether unread messages could pass those that wait for the destination.
func (d *destination) competes() bool {
	return d.name != "" || d.r.TenantHeader != "" && !d.isAway()
}

// evictKeys shortens the lines of followers that have waited since slow. Many keys that keep all calls
// busy are an ordinary backlog, and stay.
func (r *route) evictKeys(slow time.Time) {
	hot := map[*item]*outlet{}
	var demands []int
	for _, w := range r.workers {
		for _, head := range w.order.heads {
			if head.lineLength() < minEvicted || head.delivery == &noDelivery || !head.page.at.Before(slow) {
				continue
			}
			o, slots := w.outletFor(&head.delivery.Message), r.slotsOf(math.MaxInt, head)
			d, room := o.to, r.budget.MaxMessages()
			if d.name == "" && d.isAway() && !d.health.InDoubt() {
				continue
			}
			if d.underused() || slots > room/16 || d.competes() && slots > room/128 {
				hot[head], demands = o, append(demands, slots)
			}
		}
	}
	share := schedule.FairShare(demands, r.sharedRoom())
	for head, o := range hot {
		if r.evictable > 0 && exceeds(r.slotsOf(math.MaxInt, head), share) {
			o.evictFollowers(head, share)
		}
	}
}

func exceeds(slots, share int) bool { return slots >= minEvicted && slots > share+share/2 }

// evictFollowers defers the followers beyond a key's share. If it cannot, they are parked once the head is sent.
func (o *outlet) evictFollowers(head *item, share int) {
	w, r := o.w, o.w.r
	kept, last, slots := max(o.to.runningWith(head), head.lineLength()-r.evictable), head, 0
	for n := 1; last.turn.next != nil; n++ {
		if slots += r.budget.Slots(last.size); n >= kept && slots >= share {
			break
		}
		last = last.turn.next
	}
	switch owner := (schedule.Owner{Key: head.key}); {
	case last.turn.next == nil || last.turn.next.turn.counted: // the store hands parked followers out in small pages
	case w.mayDefer(owner) && w.deferrable(last.turn.next):
		w.deferAll(owner, w.order.cutAfter(head, last))
	default:
		w.overflowing[head.key] = struct{}{}
	}
}

// evictFlows shortens the lines that have waited since slow.
func (r *route) evictFlows(slow, now time.Time) {
	var lines []*line
	var demands []int
	for _, d := range r.destinations {
		if d.searching() {
			d.doubt(r.sharedRoom()/2 + 1)
			d.poolDoubted()
		}
		for _, o := range d.outlets {
			for _, l := range o.queue.Lines() {
				if d.mayEvict(l.Flow().Class) && l.Items()[0].page.at.Before(slow) {
					lines, demands = append(lines, l), append(demands, r.slotsOf(math.MaxInt, l.Items()...))
				}
			}
		}
	}
	share := schedule.FairShare(demands, r.sharedRoom())
	for _, l := range lines {
		if exceeds(r.slotsOf(math.MaxInt, l.Items()...), share) {
			l.Shard().evictLine(l, share, now)
		}
	}
}

func (d *destination) mayEvict(class schedule.Class) bool {
	switch {
	case d.isAway():
		return d.searching() && (class == schedule.Doubted || class == schedule.Suspect)
	case class == schedule.Replay: // the store limits them
		return false
	}
	return d.competes() || class == schedule.Suspect || class == schedule.Doubted && d.health.Selective()
}

// evictLine evicts the messages beyond a flow's share, with their followers.
func (o *outlet) evictLine(l *line, share int, now time.Time) {
	w, r := o.w, o.w.r
	owner := schedule.Owner{Destination: o.to.name, Flow: l.Flow()}
	mayDefer, searching := w.mayDefer(owner), o.to.searching()
	defers := func(it *item) bool { return mayDefer && w.deferrable(it) }
	allowed, parkable := r.evictable, r.parkable
	evicted := o.remove(func(it *item) bool {
		switch {
		case share > 0 && !(searching && exceeds(it.lineLength(), share)): // probes need no followers
			share -= r.slotsOf(share, it)
			return false
		case allowed <= 0 || it == w.trials.running():
			return false
		case it.key != "" && w.deferred.Lists()[schedule.Owner{Key: it.key}] != nil && !(searching && defers(it)):
			return false // the key has its own share
		case !defers(it):
			if o.to.isAway() && !it.delivery.Parked || parkable <= 0 { // an outage adds no rows
				return false
			}
			parkable -= it.lineLength()
		}
		allowed -= it.lineLength()
		return true
	}, l)
	var deferred []*item
	for _, it := range evicted {
		if defers(it) {
			deferred = w.order.remove(it, deferred)
		} else {
			o.parkOverShare(it, owner.Flow, now)
		}
	}
	w.deferAll(owner, deferred)
}
