package relay

import "time"

// A handler in another process can block that process, as when it keeps Python's interpreter lock. Its calls may still
// succeed, so they must not run elsewhere too. The relay therefore takes the route out of its entry on the roster: its
// shards move on, and its calls are left behind, as in a deploy.
//
// Nothing can cancel such a call. After its timeout the relay stops renewing its rows instead, so their next holder counts
// a crash, and finds a message that blocks every worker. The last relay of a route goes on waiting: nobody else could run
// the message, and the call's own result spends the attempt.

// handlerProcess has contract.Inbox.Blocked and Timeout. It is zero unless the handler runs in another process.
type handlerProcess struct {
	blocked func() bool
	timeout time.Duration
}

// isBlocked reports whether the process of the route's handler does not respond.
func (r *route) isBlocked() bool { return r.process.blocked != nil && r.process.blocked() }

// forfeitsKey reports whether a left call has outlasted its timeout in a blocked process, and another relay can take its
// messages. Requires route.mu.
func (c *call) forfeitsKey(now time.Time) bool {
	r := c.queue.w.r
	if !r.othersServe || !r.isBlocked() {
		return false
	}
	if deadline, ok := c.reserved.ticket.Progress.Deadline(); ok {
		return now.After(deadline)
	}
	return r.process.timeout > 0 && now.Sub(c.began) > r.process.timeout // its handler has not begun
}
