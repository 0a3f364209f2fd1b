// Package batching lets calls that overlap share their work. Nobody waits for a batch to fill.
//
// A batch does only the usual case, and leaves out each call that would delay it or make it fail.
// Such a call then runs alone. So it alone waits, and it gets its own error.
package batching

import (
	"cmp"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// largest is the maximum number of calls in a batch.
	largest = 250
	// grace is how long a call still waits for its running batch after its context has ended. The
	// batch goes on for the others, and the caller should learn what it has done.
	grace = 250 * time.Millisecond
)

// Queue holds the calls that wait for a batch. The zero value works. It is safe for concurrent use.
type Queue struct {
	// Patience is how long a batch waits for the one before it. 0 means until that has ended.
	Patience time.Duration

	mu    sync.Mutex
	lines map[any]*line // by key
}

// line has the calls with one key. Queue.mu guards it.
type line struct {
	waiting   []*call
	firstDone bool // the call that opened the line has returned
	running   bool // a goroutine runs the batches
}

type call struct {
	ctx     context.Context
	in, out any           // out stays nil if the batch leaves the call out
	taken   atomic.Bool   // by a batch, or back by the caller
	done    chan struct{} // closed when its batch has ended
	left    chan struct{} // closed when Do has returned
}

// Do calls alone if q is nil, or if no other call with this key is running. Otherwise in joins the
// next batch, which does not wait for calls that run alone.
//
// together does the work of a batch. It must be the same for all calls with one key. It returns
// results by the index of their input, and Do calls alone if there is none. It may still read in after Do
// has returned. Its context has the values of one caller, and ends when all callers have left. It also
// ends halfway to their first deadline. So a batch that hangs leaves them time to run alone.
func Do[In, Out any](ctx context.Context, q *Queue, key any, in In, together func(context.Context, []In) map[int]Out, alone func() (Out, error)) (out Out, err error) {
	if q == nil {
		return alone()
	}
	q.mu.Lock()
	l := q.lines[key]
	if l == nil {
		defer q.end(key, q.begin(key))
		q.mu.Unlock()
		return alone()
	}
	c := &call{ctx: ctx, in: in, done: make(chan struct{}), left: make(chan struct{})}
	defer close(c.left)
	l.waiting = append(l.waiting, c)
	if !l.running {
		l.running = true
		go q.serve(key, l, func(calls []*call) { run(calls, together) })
	}
	q.mu.Unlock()
	switch {
	case !c.wait(ctx):
		return out, ctx.Err()
	case c.out == nil:
		return alone()
	}
	return c.out.(Out), nil
}

// Read is Do for calls that would all read the same. A batch shares one result, which is no older
// than any of its calls.
func Read[T any](ctx context.Context, q *Queue, key any, read func(context.Context) (T, error)) (T, error) {
	return Do(ctx, q, key, read, func(ctx context.Context, all []func(context.Context) (T, error)) map[int]T {
		result, err := all[0](ctx)
		if err != nil {
			return nil
		}
		return Same(len(all), result)
	}, func() (T, error) { return read(ctx) })
}

// Same gives each of a batch's calls the same result.
func Same[T any](calls int, result T) map[int]T {
	results := make(map[int]T, calls)
	for i := range calls {
		results[i] = result
	}
	return results
}

// serve runs the batches of a line. If one outlasts Patience, another goroutine takes the line over.
func (q *Queue) serve(key any, l *line, runBatch func([]*call)) {
	for calls := q.next(key, l); calls != nil; calls = q.next(key, l) {
		takeover := time.AfterFunc(cmp.Or(q.Patience, math.MaxInt64), func() { q.serve(key, l, runBatch) })
		runBatch(calls)
		if !takeover.Stop() {
			return
		}
	}
}

// begin opens a line. The caller holds mu.
func (q *Queue) begin(key any) *line {
	if q.lines == nil {
		q.lines = map[any]*line{}
	}
	q.lines[key] = &line{}
	return q.lines[key]
}

// end notes that the call has returned which opened the line.
func (q *Queue) end(key any, l *line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l.firstDone = true; !l.running {
		delete(q.lines, key)
	}
}

// next returns the calls of the next batch, or nil if none waits.
func (q *Queue) next(key any, l *line) (calls []*call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ; len(l.waiting) > 0 && len(calls) < largest; l.waiting = l.waiting[1:] {
		if c := l.waiting[0]; !c.taken.Swap(true) {
			calls = append(calls, c)
		}
	}
	if l.running = calls != nil; !l.running && l.firstDone {
		delete(q.lines, key)
	}
	return calls
}

// wait returns false if the caller has to leave before its batch has ended.
func (c *call) wait(ctx context.Context) bool {
	select {
	case <-c.done:
		return true
	case <-ctx.Done():
	}
	if !c.taken.Swap(true) {
		return false
	}
	select {
	case <-c.done:
		return true
	case <-time.After(grace):
		return false
	}
}

func run[In, Out any](calls []*call, together func(context.Context, []In) map[int]Out) {
	limit := time.Duration(math.MaxInt64)
	for _, c := range calls {
		if deadline, ok := c.ctx.Deadline(); ok {
			limit = min(limit, time.Until(deadline)/2)
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(calls[0].ctx), limit)
	go func() {
		defer cancel()
		for _, c := range calls {
			<-c.left
		}
	}()
	inputs := make([]In, len(calls))
	for i, c := range calls {
		inputs[i] = c.in.(In)
	}
	for i, out := range together(ctx, inputs) {
		calls[i].out = out
	}
	for _, c := range calls {
		close(c.done)
	}
}

// Next returns the first time after now that is a whole number of periods after start. Regular calls
// that use it come at the same moment, and so share batches.
func Next(start, now time.Time, period time.Duration) time.Time {
	return now.Add(period - now.Sub(start)%period)
}
