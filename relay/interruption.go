package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
)

// interruption is an error of the store that has left the lease with this relay, while calls are running. It counts
// as a revocation, so the next lease inherits them; see succession.go.
type interruption struct{ error }

func (e interruption) Unwrap() []error { return []error{e.error, contract.ErrRevoked} }

func isInterrupted(err error) bool { return errors.As(err, new(interruption)) }

// coversCalls reports whether calls are running under the worker's lease, and that has not expired. w may be nil.
func (w *worker) coversCalls() bool {
	if w == nil {
		return false
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.handover.left == nil && len(w.succession.runningCalls()) > 0 && !w.clock.lapsed(time.Now())
}

// reportInterruption logs the error of a worker whose lease is replaced, unless it was only revoked. It then pauses,
// so that a lasting error causes no busy loop.
func (w *worker) reportInterruption(ctx context.Context, err error) {
	if cause, ok := errors.AsType[interruption](err); ok {
		w.lost(cause.error)
		backoff.Pause(ctx, w.r.relay.shortCall()/4)
	}
}
