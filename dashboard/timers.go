package dashboard

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
)

// TimerCount returns how many timers wait.
func (s state) TimerCount() string { return atLeast(s.Timers.Waiting, s.Timers.AtLeast) }

// TimerCount returns the number of timers, as their tab shows it. It is empty without a status.
func (v *view) TimerCount() string {
	status := v.Status()
	switch {
	case !status.OK:
		return ""
	case status.Value.Timers.Denied, !status.Value.Knows(admin.FigureTimers):
		return "?"
	}
	return status.Value.TimerCount()
}

// MatchingTimers says how many timers match a search in all states, whose list has only messages. It is empty if none do.
func (v *view) MatchingTimers() string {
	q := v.Parameters()
	if len(q) == 0 || q.Has("state") || v.TimerCount() == "0" {
		return ""
	}
	q.Set("state", string(admin.Timer))
	found := load(v, address("matching timers", q), func(ctx context.Context, _ func(messageList)) (messageList, error) {
		// The list of messages does not depend on timers. An error, such as for a filter by route, costs only the mention.
		list, _ := v.d.searchRows(ctx, q, func(messageList) {})
		return list, nil
	}).Value
	switch n := len(found.Messages); {
	case n == 0:
		return ""
	case found.After != "":
		return atLeast(int64(n), true) + " waiting timers"
	default:
		return plural("waiting timer", n)
	}
}

// Overdue returns by how much a timer is overdue. It is empty if it is not.
func (v *view) Overdue(s admin.Standing, scheduled time.Time) string {
	return adminview.Overdue(s, scheduled, v.d.now())
}

// kindOf returns the Kind of what the filter in an address selects.
func kindOf(q url.Values) adminview.Kind { return adminview.KindOf(adminview.Words(q["state"])...) }

// Noun returns the word for what the filter in the address selects.
func (v *view) Noun() string { return kindOf(v.Query).Noun }

// handle returns what names a message in an address: its reference, or a timer's ID.
func handle(m admin.Item) string { return referenceOrID(m.Place, m.ID) }

func referenceOrID(at admin.Place, id uuid.UUID) string {
	return cmp.Or(adminview.Reference(at), id.String())
}
