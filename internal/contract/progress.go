package contract

import (
	"sync/atomic"
	"time"
)

// Progress is what a handler's publisher tells the relay about a running call. The relay uses it to
// report handlers that make no progress. It is safe for concurrent use, and a nil Progress ignores all reports.
type Progress struct {
	waiting        atomic.Bool
	hasTransaction atomic.Bool
	deadline       atomic.Pointer[time.Time]
	onAbandon      atomic.Pointer[func()]
}

// SetWaiting says whether the call waits for a database connection, so that its handler has not begun.
func (p *Progress) SetWaiting(waiting bool) {
	if p != nil {
		p.waiting.Store(waiting)
	}
}

// Waiting returns the last value of SetWaiting.
func (p *Progress) Waiting() bool { return p != nil && p.waiting.Load() }

// SetTransaction says that the call has a database transaction, which no failover survives.
func (p *Progress) SetTransaction() {
	if p != nil {
		p.hasTransaction.Store(true)
	}
}

// HasTransaction reports whether SetTransaction was called.
func (p *Progress) HasTransaction() bool { return p != nil && p.hasTransaction.Load() }

// SetDeadline says when the handler's timeout ends. Until then, a long call is healthy.
func (p *Progress) SetDeadline(deadline time.Time) {
	if p != nil {
		p.deadline.Store(&deadline)
	}
}

// Deadline returns the last value of SetDeadline. ok is false if the handler has no timeout.
func (p *Progress) Deadline() (deadline time.Time, ok bool) {
	if p == nil {
		return deadline, false
	}
	if stored := p.deadline.Load(); stored != nil {
		return *stored, true
	}
	return deadline, false
}

// OnAbandon sets what Abandon calls. f must not block.
func (p *Progress) OnAbandon(f func()) {
	if p != nil {
		p.onAbandon.Store(&f)
	}
}

// Abandon tells the publisher, at most once, that the relay counts the call as abandoned. Its result still counts.
func (p *Progress) Abandon() {
	if f := p.onAbandon.Swap(nil); f != nil {
		(*f)()
	}
}
