package contract

import (
	"sync/atomic"

	"github.com/postrider/postrider/outbox"
)

// Failure says why a message is given up. A call that has one runs the give-up function in place of the handler, with the
// same inbox record. It is safe for concurrent use.
type Failure struct {
	State outbox.State // that the message would get otherwise: failed or expired
	Error string

	reached atomic.Bool
}

// Reach notes that the give-up function has been called. A call also succeeds without that, if the inbox has the message.
func (f *Failure) Reach() { f.reached.Store(true) }

// Reached reports whether Reach was called.
func (f *Failure) Reached() bool { return f.reached.Load() }
