package relay

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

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
