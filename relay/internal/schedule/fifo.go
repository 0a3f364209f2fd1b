package schedule

const (
	// compactFrom is the number of popped places from which it is worth moving the remaining values to the front.
	compactFrom = 64
	// headroomPart makes PushFront leave room for 1/8 of the values, so that it does not copy them all each time.
	headroomPart = 8
)

// FIFO is a first-in, first-out queue. Values can also be put back at the front.
type FIFO[T any] struct {
	values []T
	head   int
}

// Len returns the number of values.
func (q *FIFO[T]) Len() int { return len(q.values) - q.head }

// Push appends a value.
func (q *FIFO[T]) Push(v T) { q.values = append(q.values, v) }

// Pop removes and returns the first value. The queue must not be empty.
func (q *FIFO[T]) Pop() T {
	v := q.values[q.head]
	clear(q.values[q.head : q.head+1])
	q.head++
	if q.head == len(q.values) {
		q.values, q.head = q.values[:0], 0
	} else if q.head >= compactFrom && q.head*2 >= len(q.values) {
		n := copy(q.values, q.values[q.head:])
		clear(q.values[n:])
		q.values, q.head = q.values[:n], 0
	}
	return v
}

// PushFront puts values at the front, in their order.
func (q *FIFO[T]) PushFront(values ...T) {
	if q.head < len(values) {
		rest := q.All()
		q.head = len(values) + len(rest)/headroomPart
		q.values = append(make([]T, q.head, q.head+len(rest)), rest...)
	}
	q.head -= len(values)
	copy(q.values[q.head:], values)
}

// All returns the values in order. The slice is valid until the next change.
func (q *FIFO[T]) All() []T { return q.values[q.head:] }

// Truncate keeps the first n values.
func (q *FIFO[T]) Truncate(n int) { q.values = q.values[:q.head+n] }
