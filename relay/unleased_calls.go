package relay

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// recallUnleased makes the messages due whose calls a stopping relay of version 0.6.0 has left behind. It has parked
// them for its whole drain, which may be hours. Its calls end once it has been off the roster for a lease.
func (w *worker) recallUnleased(owner string, seqs []int64) {
	relay := w.r.relay
	for seen := time.Now(); time.Since(seen) < relay.config.Lease; {
		if !backoff.Pause(w.ctx, heartbeatEvery) {
			return
		}
		live := relay.subscriptions.live(w.r.Name)
		if _, isMember := live[owner]; isMember || live == nil {
			seen = time.Now()
		}
	}
	for !w.tryRecall(seqs) {
		if !backoff.Pause(w.ctx, heartbeatEvery) {
			return
		}
	}
}

// tryRecall returns false if the settler has not taken the previous recall yet.
func (w *worker) tryRecall(seqs []int64) bool {
	w.r.mu.Lock() // other senders rely on the channel's length
	defer w.r.mu.Unlock()
	select {
	case w.recalled <- seqs:
		return true
	default:
		return false
	}
}
