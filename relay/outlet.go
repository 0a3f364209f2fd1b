package relay

import (
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// outlet holds one worker's messages for one destination.
type outlet struct {
	w  *worker
	to *destination

	// The route's mutex guards what follows.

	queue  *schedule.Queue[*outlet, *item]
	bytes  int64 // size of the messages in queue
	parked *aside.Account
}

// line holds the waiting messages of one flow in an outlet.
type line = schedule.Line[*outlet, *item]

// suspects is the flow of the messages that are published one at a time, including trials.
var suspects = schedule.Flow{Class: schedule.Suspect}

// outletFor returns the outlet for the destination of a message.
func (w *worker) outletFor(m *outbox.Message) *outlet { return w.outlet(w.r.destinationOf(m)) }

func (w *worker) outlet(name string) *outlet {
	o := w.outlets[name]
	if o == nil {
		o = &outlet{w: w, to: w.r.destination(name), parked: w.aside.Account(name)}
		o.queue = o.to.turns.NewQueue(o)
		w.outlets[name] = o
		if w.ending {
			o.queue.Withdraw()
		} else {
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

// push puts a message at the end of its flow.
func (o *outlet) push(it *item) { o.pushTo(o.w.r.flowOf(it), it) }

// pushSingle queues a message that is to be published alone.
func (o *outlet) pushSingle(it *item) { o.pushTo(suspects, it) }

func (o *outlet) pushTo(f schedule.Flow, it *item) {
	o.queue.Push(f, it)
	o.bytes += it.size
	o.to.enqueue()
}

// pushLater offers a suspect again after health.StrikesApart.
func (o *outlet) pushLater(it *item) {
	time.AfterFunc(health.StrikesApart, func() {
		o.w.r.mu.Lock()
		defer o.w.r.mu.Unlock()
		if !o.w.ending {
			o.w.offer(it)
			o.w.kick()
		}
	})
}

// unpop puts messages back at the front of their flows.
func (o *outlet) unpop(items []*item) {
	for _, it := range slices.Backward(items) {
		o.unpopTo(o.w.r.flowOf(it), it)
	}
}

func (o *outlet) unpopTo(f schedule.Flow, it *item) {
	o.queue.PushFront(f, it)
	o.bytes += it.size
	o.to.enqueue()
}

// putBack puts back the messages of a call that was not made.
func (o *outlet) putBack(b *batch) {
	if b.flow == suspects {
		o.unpopTo(suspects, b.items[0])
	} else {
		o.unpop(b.heads())
	}
}

func (o *outlet) take(l *line, i int) *item {
	it := l.Take(i)
	o.bytes -= it.size
	return it
}

// pull takes up to n messages that together have at most the given number of bytes. The first is from
// l, and may be larger. For the rest, the flows of its class take turns. A message that has expired while it
// waited gets its outcome and is not returned. A later message that begins a run is left for the next call.
func (o *outlet) pull(l *line, n int, bytes int64, now time.Time) []*item {
	class := l.Flow().Class
	ready := o.queue.Len(class)
	items := make([]*item, 0, min(n, ready))
	for ; len(items) < n && l != nil; l = o.queue.Next(class) {
		it := l.Items()[0]
		if bytes -= it.size; len(items) > 0 && (bytes < 0 || o.runLength(it, ready, now) > 0) {
			break
		}
		if !o.w.expire(o.take(l, 0), now) {
			items = append(items, it)
		}
	}
	return items
}

// pullAt takes one message. It returns none if that has expired.
func (o *outlet) pullAt(l *line, i int, now time.Time) []*item {
	if it := o.take(l, i); !o.w.expire(it, now) {
		return []*item{it}
	}
	return nil
}

// remove removes and returns the messages of the given lines that match.
func (o *outlet) remove(match func(*item) bool, lines ...*line) (removed []*item) {
	for _, l := range lines {
		removed = append(removed, l.Remove(match)...)
	}
	for _, it := range removed {
		o.bytes -= it.size
	}
	return removed
}

// unanswered counts the messages that may have arrived although no answer came.
func (o *outlet) unanswered() int {
	n := 0
	for _, l := range o.queue.Lines() {
		for _, it := range l.Items() {
			for ; it != nil && it.mayHaveArrived(); it = it.turn.next {
				n++
			}
		}
	}
	return n
}
