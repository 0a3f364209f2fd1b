package relay

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

// The database's clock decides when a message expires. The relay checks when it builds a call, and again after
// waiting for a rate limit or a handler's connection. A retry is due at the expiry at the latest, which
// unblocks its key.

// expire ends a message that was discarded, or whose Expires has passed. It returns false for any
// other message.
func (w *worker) expire(it *item, now time.Time) bool {
	if w.drop(it) {
		return true
	}
	if !w.expired(it, now) {
		return false
	}
	w.endExpired(it)
	return true
}

func (w *worker) endExpired(it *item) {
	w.refused(it, Outcome{State: outbox.StateExpired, Attempts: it.delivery.Attempts})
}

func (w *worker) expired(it *item, now time.Time) bool {
	at := it.delivery.Message.Expires
	switch {
	case at.IsZero():
		return false
	case w.can.clock != nil:
		return !at.After(w.can.clock.StoreTime())
	default:
		return w.r.clock.expired(at, now)
	}
}

func (r *route) newExpiredLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages expired before they could be sent; they are not sent unless you retry them",
		fix:  "to see which ones, run " + r.listCommand(outbox.StateExpired),
	}
}

// logExpired counts the expired messages among outcomes that were committed.
func (r *route) logExpired(outcomes []Outcome) {
	for i := range outcomes {
		if outcomes[i].State == outbox.StateExpired {
			r.expired.add(1, &outcomes[i])
		}
	}
}
