package relay

import "time"

// A message that this relay cannot send, because it lacks the function or the topic, waits for another relay, whose new
// lease recalls it. The message also comes back by itself, in case none does. Each return rewrites its row, so the returns
// are spaced out: a few messages keep their usual wait, and a large backlog costs little.

const (
	returnEvery       = time.Second
	longestSpacedWait = time.Hour
)

// spacing spaces out the returns of one route's messages. route.mu guards it.
type spacing struct {
	last time.Time // of the returns so far
}

// spaced returns the wait for such a message. One from a call that has outlasted the lease keeps its usual wait, because the
// next lease may have looked already. Requires route.mu.
func (w *worker) spaced(usual time.Duration) time.Duration {
	if w.isEnding() {
		return usual
	}
	return w.r.returns.lengthen(usual)
}

// lengthen returns the wait for one more message. It is at least the usual one.
func (s *spacing) lengthen(usual time.Duration) time.Duration {
	now := time.Now()
	queue := min(max(s.last.Sub(now), 0), longestSpacedWait)
	s.last = now.Add(queue + returnEvery)
	return max(usual, queue.Truncate(time.Second))
}
