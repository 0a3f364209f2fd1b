package dashboard

import (
	"maps"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/outbox"
)

// backlogStates are the states of the messages in a backlog.
var backlogStates = []string{string(outbox.StatePending), string(outbox.StateRetrying), string(outbox.StateBlocked)}

// stateTab is a link above the list of messages. It changes the states, and keeps the other filters.
type stateTab struct {
	Name, Address string
	Count         string // empty if it is not counted
	Covers        string // follows a Count that leaves out a part of the list
	Warning       string
	Current       bool
}

// StateTabs returns the tabs. They have counts unless the list is narrowed by more than a route.
func (v *view) StateTabs() []stateTab {
	status, route := v.Status(), v.Query.Get("route")
	others := v.Parameters()
	others.Del("state")
	others.Del("route")
	counted := status.OK && len(others) == 0

	tabs := []stateTab{v.stateTab("all"), v.stateTab("backlog", backlogStates...)}
	if counted {
		tabs[1].Count = status.Value.Backlog(route)
	}
	for _, state := range []outbox.State{
		outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled,
		outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded,
	} {
		tab := v.stateTab(string(state), string(state))
		if counted {
			tab.Count = status.Value.Count(route, state)
		}
		if counted && route == "" && state == outbox.StateDiscarded {
			tab.Covers = "on routes" // the list also has discarded unrouted messages
		}
		tabs = append(tabs, tab)
	}
	unrouted := v.stateTab("unrouted", string(admin.NoRoute))
	if counted && route == "" {
		unrouted.Count = status.Value.unroutedCount()
	}
	return append(tabs, unrouted, v.stateTab("sent", string(outbox.StateSent)), v.timerTab(len(others) == 0))
}

// timerTab drops the filters that no timer can match.
func (v *view) timerTab(counted bool) stateTab {
	tab := v.stateTab("timer", string(admin.Timer))
	tab.Address = v.AmongTimers()
	if counted {
		tab.Count = v.TimerCount()
	}
	if status := v.Status(); counted && status.OK && status.Value.Timers.Overdue > 0 {
		overdue := status.Value.Timers.Overdue
		tab.Warning = atLeast(overdue, overdue >= timers.CountLimit) + " overdue"
	}
	return tab
}

// AmongTimers returns the address that applies the page's filters to timers.
func (v *view) AmongTimers() string {
	return address("messages", v.Query, "state", admin.Timer, "after", "", "route", "", "cause", "", "dropped", "")
}

func (v *view) stateTab(name string, states ...string) stateTab {
	q := maps.Clone(v.Query)
	q.Del("after")
	q["state"] = states
	chosen := slices.Sorted(slices.Values(admintext.Words(v.Query["state"])))
	return stateTab{Name: name, Address: address("messages", q), Current: slices.Equal(chosen, slices.Sorted(slices.Values(states)))}
}

func (s state) unroutedCount() string {
	if !s.Knows(admin.FigureUnrouted) {
		return "?"
	}
	sum, more := int64(0), false
	for _, u := range s.Unrouted {
		sum, more = sum+u.Messages, more || u.AtLeast
	}
	return atLeast(sum, more)
}

// FoldedFilters returns how many filters are set that neither the tabs nor the search field show.
func (v *view) FoldedFilters() int {
	q := withoutSearch(v.Parameters())
	if slices.ContainsFunc(v.StateTabs(), func(t stateTab) bool { return t.Current }) {
		q.Del("state")
	}
	return len(q)
}
