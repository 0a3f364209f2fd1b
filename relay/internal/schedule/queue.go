package schedule

import (
	"container/list"
	"slices"
)

// Queue holds the messages of one shard that wait for one destination. A call has the messages of one Queue.
type Queue[S, T any] struct {
	shard S
	turns *Turns[S, T]
	lines map[Flow]*Line[S, T]
	order [Classes]list.List // of *Line; the first was served longest ago
	count [Classes]int
	last  *Line[S, T] // saves a lookup for most messages
	spare FIFO[T]     // of an emptied line, for reuse
}

// Line holds the messages of one flow in a Queue. It ends with its last message.
type Line[S, T any] struct {
	queue           *Queue[S, T]
	flow            *flowState
	items           FIFO[T]
	inFlow, inQueue *list.Element // its elements in flowState.lines and Queue.order
}

// NewQueue returns a Queue whose messages take turns in t.
func (t *Turns[S, T]) NewQueue(shard S) *Queue[S, T] {
	return &Queue[S, T]{shard: shard, turns: t, lines: map[Flow]*Line[S, T]{}}
}

// Withdraw ends the turns of the Queue. It keeps its messages, and accepts more.
func (q *Queue[S, T]) Withdraw() {
	unserved := &Turns[S, T]{}
	for f, l := range q.lines {
		q.turns.leave(l)
		unserved.join(l, f)
	}
	q.turns = unserved
}

// Push puts a message at the end of its flow.
func (q *Queue[S, T]) Push(f Flow, v T) { q.grow(f).items.Push(v) }

// PushFront puts a message at the front of its flow.
func (q *Queue[S, T]) PushFront(f Flow, v T) { q.grow(f).items.PushFront(v) }

// grow counts one more message of a flow, and returns the flow's line, which it creates if necessary. The caller adds
// the message to the line.
func (q *Queue[S, T]) grow(f Flow) *Line[S, T] {
	if q.last == nil || q.last.flow.Flow != f {
		q.last = q.lines[f]
	}
	if q.last == nil {
		l := &Line[S, T]{queue: q, items: q.spare}
		q.spare = FIFO[T]{}
		q.turns.join(l, f)
		l.inQueue = q.order[f.Class].PushBack(l)
		q.lines[f] = l
		q.last = l
	}
	q.count[f.Class]++
	q.turns.waiting[f.Class]++
	return q.last
}

// Len returns the number of messages of a class.
func (q *Queue[S, T]) Len(c Class) int { return q.count[c] }

// Line returns the line of a flow, or nil.
func (q *Queue[S, T]) Line(f Flow) *Line[S, T] { return q.lines[f] }

// Next returns the line of a class that gets the next slot in a batch, or nil.
func (q *Queue[S, T]) Next(c Class) *Line[S, T] {
	if e := q.order[c].Front(); e != nil {
		return e.Value.(*Line[S, T])
	}
	return nil
}

// Lines returns all lines.
func (q *Queue[S, T]) Lines() []*Line[S, T] {
	all := make([]*Line[S, T], 0, len(q.lines))
	for c := range Classes {
		for e := q.order[c].Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*Line[S, T]))
		}
	}
	return all
}

// Shard returns the owner of the line's Queue.
func (l *Line[S, T]) Shard() S { return l.queue.shard }

// Flow returns the line's flow.
func (l *Line[S, T]) Flow() Flow { return l.flow.Flow }

// Items returns the messages in order. The slice is valid until the next change. l may be nil.
func (l *Line[S, T]) Items() []T {
	if l == nil {
		return nil
	}
	return l.items.All()
}

// Take removes the message at an index of Items. That uses up the turn of the line and of its flow.
func (l *Line[S, T]) Take(i int) T {
	v := l.Items()[i]
	if i == 0 {
		l.items.Pop()
	} else {
		l.items.Truncate(len(slices.Delete(l.Items(), i, i+1)))
	}
	l.queue.order[l.flow.Class].MoveToBack(l.inQueue)
	l.flow.lines.MoveToBack(l.inFlow)
	l.queue.turns.order.MoveToBack(l.flow.turn)
	l.shrunk(1)
	return v
}

// Remove removes and returns the messages that match. match must not change the Queue.
func (l *Line[S, T]) Remove(match func(T) bool) (removed []T) {
	kept := slices.DeleteFunc(l.Items(), func(v T) bool {
		matches := match(v)
		if matches {
			removed = append(removed, v)
		}
		return matches
	})
	l.items.Truncate(len(kept))
	if len(removed) > 0 {
		l.shrunk(len(removed))
	}
	return removed
}

// shrunk updates the counts after messages were removed from the line, and ends the line if it is empty.
func (l *Line[S, T]) shrunk(by int) {
	q := l.queue
	q.count[l.flow.Class] -= by
	q.turns.waiting[l.flow.Class] -= by
	if l.items.Len() > 0 {
		return
	}
	q.turns.leave(l)
	q.order[l.flow.Class].Remove(l.inQueue)
	delete(q.lines, l.flow.Flow)
	q.last = nil
	q.spare, l.items = l.items, FIFO[T]{}
}
