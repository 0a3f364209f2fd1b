package relay

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
)

// outlet holds one worker's messages for one destination.
type outlet struct {
	w  *worker
	to *destination

	// The route's mutex guards what follows.

	ready         queue[*item]
	bytes         int64              // size of the ready messages
	single        queue[*item]       // to be published one at a time: suspects, and trials
	singleWasLast bool               // the last call took its message from single
	parked        int                // messages parked because the destination is away or slow
	recallable    map[int64]struct{} // numbers of those that the store can make due
}

// outletFor returns the outlet for the destination of a message.
func (w *worker) outletFor(m *outbox.Message) *outlet {
	name := w.r.destinationOf(m)
	o := w.outlets[name]
	if o == nil {
		o = &outlet{w: w, to: w.r.destination(name)}
		w.outlets[name] = o
		if !w.ending {
			o.to.add(o)
		}
	}
	return o
}

// destinationOf returns the name of a message's destination. It is empty if the route has only one.
func (r *route) destinationOf(m *outbox.Message) string {
	if r.can.resolver == nil {
		return ""
	}
	return r.can.resolver.Destination(m)
}

// push puts a message at the end of the ready queue.
func (o *outlet) push(it *item) {
	o.ready.push(it)
	o.bytes += it.size
	o.to.enqueue()
}

// unpop puts messages back at the front of the ready queue.
func (o *outlet) unpop(items []*item) {
	if len(items) == 0 {
		return
	}
	o.ready.unpop(items)
	for _, it := range items {
		o.bytes += it.size
	}
	o.to.enqueue()
}

// pushSingle puts a message into the queue of messages that are published one at a time.
func (o *outlet) pushSingle(it *item) {
	o.single.push(it)
	o.to.enqueue()
}

// pushLater offers a suspect again after strikesApart.
func (o *outlet) pushLater(it *item) {
	time.AfterFunc(strikesApart, func() {
		o.w.r.mu.Lock()
		defer o.w.r.mu.Unlock()
		if !o.w.ending {
			o.w.offer(it)
			o.w.kick()
		}
	})
}

func (o *outlet) popReady() {
	o.bytes -= o.ready.pop().size
}

// waiting counts the messages that wait in the outlet.
func (o *outlet) waiting() int { return o.ready.len() + o.single.len() }

// readySize returns the number and the size of the ready messages.
func (o *outlet) readySize() (messages int, bytes int64) { return o.ready.len(), o.bytes }

// hasReady reports whether there is a message to publish. Those that are published one at a
// time count only with singles.
func (o *outlet) hasReady(singles bool) bool {
	return o.ready.len() > 0 || singles && o.single.len() > 0
}

// nextBatch takes the messages of the next call. Suspects alternate with the ready messages, because they
// could otherwise take all turns of a route that makes one call at a time.
func (o *outlet) nextBatch(singles bool, most int, bytes int64, now time.Time) (b batch) {
	for _, single := range []bool{!o.singleWasLast, o.singleWasLast} {
		if !single {
			if b = (batch{items: o.pullRun(now), run: true}); len(b.items) == 0 {
				b = batch{items: o.pull(most, bytes, now)}
			}
		} else if singles {
			b = batch{items: o.pullSingle(now), single: true}
		}
		if len(b.items) > 0 {
			o.singleWasLast = single
			break
		}
	}
	return b
}

// lines counts the waiting messages and those that wait behind them in their keys, up to most.
func (o *outlet) lines(most int) (n int) {
	for _, items := range [][]*item{o.ready.all(), o.single.all()} {
		for _, it := range items {
			if n >= most {
				return n
			}
			n += min(it.lineLength(), most)
		}
	}
	return n
}

// oldest returns when the first waiting message was received, if that was before at.
func (o *outlet) oldest(at time.Time) time.Time {
	for _, items := range [][]*item{o.ready.all(), o.single.all()} {
		if len(items) > 0 && items[0].page.at.Before(at) {
			at = items[0].page.at
		}
	}
	return at
}

// putBack puts back the messages of a call that was not made.
func (o *outlet) putBack(b *batch) {
	if b.single {
		o.single.unpop(b.items)
	} else {
		o.unpop(b.heads())
	}
}

// expire ends a message that was discarded, or whose Expires has passed. It returns false for any
// other message.
func (w *worker) expire(it *item, now time.Time) bool {
	if w.drop(it) {
		return true
	}
	if !w.expired(it, now) {
		return false
	}
	w.refused(it, Outcome{State: outbox.StateExpired, Attempts: it.delivery.Attempts}, nil)
	return true
}

func (w *worker) expired(it *item, now time.Time) bool {
	at := it.delivery.Message.Expires
	switch {
	case at.IsZero():
		return false
	case w.can.clock != nil:
		return !at.After(w.can.clock.StoreTime())
	default:
		return w.r.clock.expired(at, now)
	}
}

// pull takes up to n ready messages that together have at most the given number of bytes.
// The first message may be larger. A message that has expired while it waited gets its
// outcome and is not returned. A later message that begins a run is left for the next call.
func (o *outlet) pull(n int, bytes int64, now time.Time) []*item {
	ready := o.ready.len()
	items := make([]*item, 0, min(n, ready))
	for len(items) < n && o.ready.len() > 0 {
		it := o.ready.all()[0]
		if bytes -= it.size; len(items) > 0 && (bytes < 0 || o.runLength(it, ready, now) > 0) {
			break
		}
		o.popReady()
		if !o.w.expire(it, now) {
			items = append(items, it)
		}
	}
	return items
}

// pullReady takes one ready message.
func (o *outlet) pullReady(now time.Time) []*item { return o.pull(1, 0, now) }

// pullAny takes one ready message, chosen at random. No two of them have an order.
func (o *outlet) pullAny(now time.Time) []*item {
	if all := o.ready.all(); len(all) > 1 {
		i := rand.IntN(len(all))
		all[0], all[i] = all[i], all[0]
	}
	return o.pullReady(now)
}

// pullTrial takes the message whose trial is running, if it is in this outlet. Other messages
// wait for the end of its trial.
func (o *outlet) pullTrial(now time.Time) []*item {
	if it := o.w.trials.running(); it == nil || !slices.Contains(o.single.all(), it) {
		return nil
	}
	return o.pullSingle(now)
}

// pullSingle takes one message that is to be published alone.
func (o *outlet) pullSingle(now time.Time) []*item {
	for o.single.len() > 0 {
		if it := o.single.pop(); !o.w.expire(it, now) {
			return []*item{it}
		}
	}
	return nil
}

// removeWaiting calls stays for each waiting message and removes the message if it returns
// false. It begins with messages that were parked before.
func (o *outlet) removeWaiting(stays func(*item) bool) {
	items := slices.Clone(o.ready.all())
	slices.SortStableFunc(items, func(a, b *item) int {
		switch {
		case a.delivery.Parked == b.delivery.Parked:
			return 0
		case a.delivery.Parked:
			return -1
		default:
			return 1
		}
	})
	for range items {
		o.popReady()
	}
	for _, it := range items {
		if stays(it) {
			o.push(it)
		}
	}
	items = slices.Clone(o.single.all())
	for range items {
		o.single.pop()
	}
	for _, it := range items {
		if stays(it) {
			o.pushSingle(it)
		}
	}
}

func (o *outlet) countParked() int { return o.parked }

// park counts a message that is parked because the destination is away or slow.
func (o *outlet) park() { o.parked++ }

// unpark notes that a message that park has counted came back.
func (o *outlet) unpark(seq int64) {
	o.parked--
	delete(o.recallable, seq)
}

// unanswered counts the messages that may have arrived although no answer came.
func (o *outlet) unanswered() int {
	n := 0
	for _, items := range [][]*item{o.ready.all(), o.single.all()} {
		for _, it := range items {
			for ; it != nil && it.mayHaveArrived(); it = it.turn.next {
				n++
			}
		}
	}
	return n
}
