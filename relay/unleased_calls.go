package relay

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// recallUnleased makes the messages due whose calls a stopping relay of version 0.6.0 has left behind. It has parked
// them for its whole drain, which may be hours. Its calls end once it has been off the roster for a lease.
func (s *workerSpill) recallUnleased(owner string, seqs []int64) {
	w := s.w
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
	for !w.settler.tryRecall(seqs) {
		if !backoff.Pause(w.ctx, heartbeatEvery) {
			return
		}
	}
}
