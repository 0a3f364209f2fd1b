package relay

import (
	"log/slog"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/admission"
)

// longCall is the time after which a call that is still running is logged.
const longCall = time.Minute

// callWarnings counts a route's warnings about running calls. route.mu guards it.
type callWarnings struct {
	since time.Time
	count int
}

// mayWarnOfCall admits ten warnings a minute. The other calls get theirs later. In a stop there are none, because
// the drain ends the calls.
func (r *route) mayWarnOfCall(now time.Time) bool {
	const perMinute = 10
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.callWarnings.since) >= time.Minute {
		r.callWarnings = callWarnings{since: now}
	}
	r.callWarnings.count++
	return r.callWarnings.count <= perMinute && !r.relay.stopping()
}

// callLogger returns a function that makes the logger for a call. That names no message of a batch, because an
// operator would take it for the cause.
func (w *worker) callLogger(msgs []outbox.Message) func() *slog.Logger {
	id := msgs[0].ID
	key := msgs[0].Key
	messages := len(msgs)
	return func() *slog.Logger {
		if messages > 1 {
			return w.r.log.With("shard", w.shard, "batch", messages)
		}
		return w.r.log.With("shard", w.shard, "id", id, "key", key)
	}
}

// describeLongCall returns the warning about a running call, or "". A handler within its timeout is healthy. progress may be nil.
func describeLongCall(progress *contract.Progress, messages int, began, now time.Time) (text, fix string) {
	deadline, hasTimeout := progress.Deadline()
	switch {
	case progress.Waiting():
		return "", ""
	case hasTimeout && now.Sub(deadline) > admission.OverdueAfter:
		return "a handler has not returned after its timeout, so its key and its slot wait", "make the handler return when it is cancelled" + fixDeadConnection
	case hasTimeout:
		return "", ""
	case now.Sub(began) > longCall && messages > 1:
		return "a batch has been running for a long time, and later messages of its keys wait; any of its messages may be the cause",
			"if it hangs, or its connection has stopped answering, give it a timeout and restart the process; its messages are then handled one at a time"
	case now.Sub(began) > longCall:
		return "a call has been running for a long time, and later messages of its key wait", "if it hangs, or its connection has stopped answering, give it a timeout and restart the process"
	}
	return "", ""
}
