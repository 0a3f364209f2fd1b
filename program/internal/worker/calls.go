package worker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
)

// call is one delivery of a message or a batch to the parent.
type call struct {
	number   int64
	handler  string
	messages []uuid.UUID
	progress *contract.Progress
	permit   func() bool    // see permitStart
	began    chan time.Time // gets a value when the parent reports that the handler has begun
	result   chan input
}

// calls are the deliveries without a result. The zero value is empty.
// It is safe for concurrent use.
type calls struct {
	mu       sync.Mutex
	last     int64
	running  map[int64]*call
	answered time.Time // when a handler last returned without reporting an outage
}

func (cs *calls) add(ctx context.Context, handler string, messages []uuid.UUID) *call {
	c := &call{handler: handler, messages: messages, progress: contract.ProgressOf(ctx), began: make(chan time.Time, 1), result: make(chan input, 1)}
	c.permit = func() bool { return permitStart(ctx) }
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.running == nil {
		cs.running = map[int64]*call{}
	}
	cs.last++
	c.number = cs.last
	cs.running[c.number] = c
	return c
}

// permitStart reports whether the parent may start a call's handler within contract.PromptStart. The relay does not
// replace a revoked lease during that time, so an erasure does not return.
func permitStart(ctx context.Context) bool {
	_, endStep := contract.StepContext(ctx)
	if contract.CheckStart(ctx) != nil {
		endStep()
		return false
	}
	time.AfterFunc(contract.PromptStart, endStep)
	return true
}

// mayStart answers a parent whose call has waited for longer.
func (cs *calls) mayStart(number int64) bool {
	cs.mu.Lock()
	c := cs.running[number]
	cs.mu.Unlock()
	return c != nil && c.permit()
}

// begin notes that a call's handler has its connection. It ignores an unknown call.
func (cs *calls) begin(number int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.running[number]
	if c == nil {
		return
	}
	c.progress.SetWaiting(false)
	select {
	case c.began <- time.Now():
	default:
	}
}

// setWaiting notes which calls wait for a connection. All others do not.
func (cs *calls) setWaiting(numbers []int64) {
	slices.Sort(numbers)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for number, c := range cs.running {
		_, waiting := slices.BinarySearch(numbers, number)
		c.progress.SetWaiting(waiting)
	}
}

// end passes a result to its call. It ignores an unknown call.
func (cs *calls) end(result input) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.running[result.Call]; c != nil {
		delete(cs.running, c.number)
		c.result <- result
	}
	if !slices.Contains([]string{"unavailable", "silent", "disconnected", "held", "unstarted"}, result.Outcome) {
		cs.answered = time.Now()
	}
}

func (c *call) has(handler string, message uuid.UUID) bool {
	return c.handler == handler && slices.Contains(c.messages, message)
}

// activeSince reports whether a handler is running, or has returned since then without reporting an outage.
func (cs *calls) activeSince(t time.Time) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.running) > 0 || cs.answered.After(t)
}

// has reports whether the parent may still be handling a message.
func (cs *calls) has(handler string, message uuid.UUID) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.running {
		if c.has(handler, message) {
			return true
		}
	}
	return false
}

func (cs *calls) isEmpty() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.running) == 0
}
