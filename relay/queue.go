package relay

import (
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/schedule"
	"github.com/postrider/postrider/relay/internal/spill"
)

// sendQueue holds one worker's messages for one destination.
type sendQueue struct {
	w  *worker
	to *destination

	// route.mu guards what follows.

	lines  *schedule.Queue[*sendQueue, *item]
	bytes  int64 // size of the messages in lines
	parked *spill.Account
}

// line holds the waiting messages of one flow in a send queue.
type line = schedule.Line[*sendQueue, *item]

// suspects is the flow of the messages that are published one at a time, including trials.
var suspects = schedule.Flow{Class: schedule.Suspect}

// queueFor returns the send queue for the destination of a message. Requires route.mu.
func (w *worker) queueFor(m *outbox.Message) *sendQueue { return w.queueTo(w.r.destinationOf(m)) }

// queueTo returns the send queue for the destination with this name, and creates it if necessary. Requires route.mu.
func (w *worker) queueTo(name string) *sendQueue {
	q := w.queues[name]
	if q == nil {
		q = &sendQueue{w: w, to: w.r.destination(name), parked: w.spill.Account(name)}
		q.lines = q.to.turns.NewQueue(q)
		w.queues[name] = q
		if w.isEnding() {
			q.lines.Withdraw()
		} else {
			q.to.add(q)
		}
	}
	return q
}

// destinationOf returns the name of a message's destination. It is empty if the route has only one.
func (r *route) destinationOf(m *outbox.Message) string {
	if r.can.resolver == nil {
		return ""
	}
	return r.can.resolver.Destination(m)
}

// push puts a message at the end of its flow. Requires route.mu.
func (q *sendQueue) push(it *item) { q.pushTo(q.w.r.flowOf(it), it) }

// pushSingle queues a message that is to be published alone. Requires route.mu.
func (q *sendQueue) pushSingle(it *item) { q.pushTo(suspects, it) }

// pushTo puts a message at the end of the given flow. Requires route.mu.
func (q *sendQueue) pushTo(f schedule.Flow, it *item) {
	q.lines.Push(f, it)
	q.bytes += it.size
	q.to.enqueue()
}

// pushLater offers a suspect again after health.StrikesApart.
func (q *sendQueue) pushLater(it *item) {
	time.AfterFunc(health.StrikesApart, func() {
		q.w.r.mu.Lock()
		defer q.w.r.mu.Unlock()
		if !q.w.isEnding() {
			q.w.offer(it)
			q.w.dispatch()
		}
	})
}

// requeue puts messages back at the front of their flows. Requires route.mu.
func (q *sendQueue) requeue(items []*item) {
	for _, it := range slices.Backward(items) {
		q.requeueTo(q.w.r.flowOf(it), it)
	}
}

// requeueTo puts a message back at the front of the given flow. Requires route.mu.
func (q *sendQueue) requeueTo(f schedule.Flow, it *item) {
	q.lines.PushFront(f, it)
	q.bytes += it.size
	q.to.enqueue()
}

// putBack puts back the messages of a call that was not made. Requires route.mu.
func (q *sendQueue) putBack(b *batch) {
	if b.flow == suspects {
		q.requeueTo(suspects, b.items[0])
	} else {
		q.requeue(b.heads())
	}
}

// take removes and returns the message at an index of a line. Requires route.mu.
func (q *sendQueue) take(l *line, i int) *item {
	it := l.Take(i)
	q.bytes -= it.size
	return it
}

// pull takes up to n messages that together have at most the given number of bytes. The first is from
// l, and may be larger. For the rest, the flows of its class take turns. A message that has expired or was discarded
// while it waited is ended and not returned. A later message that begins a run is left for the next call.
// Requires route.mu.
func (q *sendQueue) pull(l *line, n int, bytes int64) []*item {
	class := l.Flow().Class
	ready := q.lines.Len(class)
	items := make([]*item, 0, min(n, ready))
	for ; len(items) < n && l != nil; l = q.lines.Next(class) {
		it := l.Items()[0]
		bytes -= it.size
		if len(items) > 0 && (bytes < 0 || q.runLength(it, ready) > 0) {
			break
		}
		ended := q.w.endAtItsTurn(q.take(l, 0))
		if !ended {
			items = append(items, it)
		}
	}
	return items
}

// pullAt takes one message. If it has expired or was discarded, it is ended, and none is returned. Requires route.mu.
func (q *sendQueue) pullAt(l *line, i int) []*item {
	it := q.take(l, i)
	ended := q.w.endAtItsTurn(it)
	if ended {
		return nil
	}
	return []*item{it}
}

// remove removes and returns the messages of the given lines that match. Requires route.mu.
func (q *sendQueue) remove(match func(*item) bool, lines ...*line) (removed []*item) {
	for _, l := range lines {
		removed = append(removed, l.Remove(match)...)
	}
	for _, it := range removed {
		q.bytes -= it.size
	}
	return removed
}

// unanswered counts the messages that may have arrived although no answer came. Requires route.mu.
func (q *sendQueue) unanswered() int {
	n := 0
	for _, l := range q.lines.Lines() {
		for _, it := range l.Items() {
			for ; it != nil && it.mayHaveArrived(); it = it.turn.next {
				n++
			}
		}
	}
	return n
}
