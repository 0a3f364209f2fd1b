package worker

import (
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
)

// call is one delivery of a message to the parent.
type call struct {
	number   int64
	handler  string
	message  uuid.UUID
	progress *contract.Progress
	began    chan time.Time // gets a value when the parent reports that the handler has begun
	result   chan input
}

// calls are the deliveries without a result. They outlive a run of the relay. The zero value is empty.
// It is safe for concurrent use.
type calls struct {
	mu      sync.Mutex
	last    int64
	running map[int64]*call
}

func (cs *calls) add(handler string, message uuid.UUID, progress *contract.Progress) *call {
	c := &call{handler: handler, message: message, progress: progress, began: make(chan time.Time, 1), result: make(chan input, 1)}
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
}

// has reports whether the parent may still be handling a message.
func (cs *calls) has(handler string, message uuid.UUID) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.running {
		if c.handler == handler && c.message == message {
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
