package erasure

import (
	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/outbox"
)

// keyPosition is where a message stands in its key's order, over all routes.
type keyPosition struct {
	blocks    bool // on any route
	blockedOn int  // the number of routes
}

// with adds the message's state on one route.
func (k keyPosition) with(m *admin.Item) keyPosition {
	isParked := m.State == outbox.StateRetrying || m.State == outbox.StatePending && !m.ChangedAt.IsZero()
	k.blocks = k.blocks || m.Holds || isParked && m.Key != ""
	if m.State == outbox.StateBlocked {
		k.blockedOn++
	}
	return k
}

// stage says when the message is erased, from 0 to routes. One that blocks its key follows those that wait for it.
// Otherwise a relay would send them between two transactions, or after an interruption.
func (k keyPosition) stage(routes int) int {
	if !k.blocks {
		return 0
	}
	return routes - k.blockedOn
}
