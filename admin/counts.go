package admin

import (
	"maps"
	"time"

	"github.com/postrider/postrider/outbox"
)

// Counts describes the messages that an action changes. The fields after Routes count effects that
// may surprise an operator, and can overlap.
type Counts struct {
	// States counts the messages by their state before the action.
	States map[outbox.State]int64 `json:"states,omitempty"`
	// Routes counts them by route. The empty name is used for discarded messages that were
	// unrouted.
	Routes map[string]int64 `json:"routes,omitempty"`
	// FailedElsewhere counts, by route, the messages that a discard cancels on a route that would still
	// send them, and that have failed, or failed an attempt, on another route. It is set only in the final
	// Result.
	FailedElsewhere map[string]int64 `json:"failed_elsewhere,omitempty"`
	// Unsent counts the messages that are discarded before they were sent. NotDue counts those with a
	// NotBefore in the future.
	Unsent int64 `json:"unsent,omitempty"`
	NotDue int64 `json:"not_due,omitempty"`
	// Rescheduled counts the messages that wait for their NotBefore. Early counts those that are
	// sent before it.
	Rescheduled int64 `json:"rescheduled,omitempty"`
	Early       int64 `json:"early,omitempty"`
	// Expired counts the messages that are sent although their Expires has passed.
	Expired int64 `json:"expired,omitempty"`
	// OutOfOrder counts the messages that may arrive after later messages of their key.
	OutOfOrder int64 `json:"out_of_order,omitempty"`
}

// detach copies the maps before they change, because Request.Progress may have kept the earlier ones.
func (c *Counts) detach() { c.States, c.Routes = maps.Clone(c.States), maps.Clone(c.Routes) }

// add counts a message that the request changes.
func (c *Counts) add(r *Request, m *Item, now time.Time) {
	if c.States == nil {
		c.States, c.Routes = map[outbox.State]int64{}, map[string]int64{}
	}
	c.States[m.State]++
	route := m.Route
	if r.Action == Discard && (m.State == NoRoute || endedUnrouted(m)) { // it is discarded for all routes at once
		route = ""
	}
	if m.State != Timer {
		c.Routes[route]++
	}
	count := func(n *int64, condition bool) {
		if condition {
			*n++
		}
	}
	switch notDue := m.NotBefore.After(now); {
	case r.Action == Release:
	case r.Action == Discard:
		count(&c.Unsent, m.Replay == 0)
		count(&c.NotDue, m.Replay == 0 && notDue)
	case notDue && (passedOver(m) || m.State == outbox.StateDiscarded && m.Replay == 0 && !r.SendEarly):
		c.Rescheduled++
	default:
		holdsKey := m.Holds || m.Replay == 0 && (m.State == outbox.StateRetrying || m.State == outbox.StatePending)
		count(&c.Early, notDue)
		count(&c.Expired, r.Action.revives(m, now))
		count(&c.OutOfOrder, m.Key != "" && !holdsKey)
	}
}

// passedOver reports whether a replay would be the route's first attempt to send the message.
func passedOver(m *Item) bool { return m.State == Skipped || m.State == NoRoute }

// revives reports whether the action would send a message whose Expires has passed.
func (a Action) revives(m *Item, now time.Time) bool {
	return (a == Retry || a == Replay && !passedOver(m)) && !m.Expires.IsZero() && !m.Expires.After(now)
}
