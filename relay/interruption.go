package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// interruption is an error of the store that has left the lease with this relay, while per-message calls are running.
// The lease is kept, so that a successor inherits the calls. It still counts as lost.
type interruption struct{ error }

func (e interruption) Unwrap() error { return e.error }

func isInterrupted(err error) bool { return errors.As(err, new(interruption)) }

// coversCalls reports whether per-message calls are running under the worker's lease, and that has time left.
func (w *worker) coversCalls() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.handover.left == nil && len(w.succession.runningCalls()) > 0 && !w.clock.lapsed(time.Now())
}

// reportInterruption counts and logs the lease as lost if the error of run has an interruption. It then pauses, so that
// a lasting error causes no busy loop.
func (w *worker) reportInterruption(ctx context.Context, err error) {
	if cause, ok := errors.AsType[interruption](err); ok {
		w.reportLost(cause.error)
		backoff.Pause(ctx, w.r.relay.shortCall()/4)
	}
}
