package adminview

import (
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// Backlogs returns up to limit keys and tenants of each route. route and key narrow the result, unless
// they are empty.
func Backlogs(s *admin.Status, route, key string, limit int) (all []storage.Backlog) {
	for _, b := range s.Backlogs {
		if key != "" {
			b.Keys, b.Tenants = slices.DeleteFunc(slices.Clone(b.Keys), func(e storage.BacklogEntry) bool { return e.Name != key }), nil
		}
		b.Keys, b.Tenants = b.Keys[:min(len(b.Keys), limit)], b.Tenants[:min(len(b.Tenants), limit)]
		if (route == "" || route == b.Route) && len(b.Keys)+len(b.Tenants) > 0 {
			all = append(all, b)
		}
	}
	return all
}

// Waiting says how many messages a route would send if nothing stopped it. It is empty if there are none.
func Waiting(r *admin.RouteStatus) string {
	retrying, moreRetrying := r.Count(outbox.StateRetrying)
	blocked, moreBlocked := r.Count(outbox.StateBlocked)
	n, more, estimated := retrying+blocked, moreRetrying || moreBlocked, false
	if !r.OldestPending.IsZero() { // otherwise Pending can count only other topics and rollbacks
		n, more, estimated = n+r.Pending, more || r.PendingAtLeast, r.PendingEstimated > 0
	}
	switch {
	case n == 0:
		return ""
	case more:
		return "more than " + phrase.Count(n, "message")
	case estimated:
		return "about " + phrase.Count(n, "message")
	}
	return phrase.Count(n, "message")
}

// Trend says what a backlog does, such as "shrinks by 120 a second".
func Trend(t *admin.Trend) string { return phrase.Trend(t.PerSecond) }

// Captured returns the line about a captured table for status and doctor.
func Captured(t admin.CapturedTable) string {
	line := "table " + t.Table + " is captured to topic " + phrase.Name(t.Topic) + ": " + strings.Join(slices.Concat(t.Key, t.Columns), ", ")
	for _, topic := range slices.Sorted(maps.Keys(t.Backfills)) {
		line += "; a backfill"
		if topic != t.Topic {
			line += " to topic " + phrase.Name(topic)
		}
		line += " has sent " + phrase.Count(t.Backfills[topic], "row") + " (if it has stopped, run its command again to resume)"
	}
	return line
}

// WaitingTimers returns the number of waiting and overdue timers in words. It is empty if there are none,
// or if that is not known.
func WaitingTimers(s *admin.Status) string {
	t := &s.Timers
	if t.Waiting == 0 {
		return ""
	}
	text := phrase.Count(t.Waiting, "timer") + " waiting"
	if t.Overdue > 0 {
		text += ", " + phrase.Number(t.Overdue) + " overdue"
	}
	if t.AtLeast {
		return "at least " + text
	}
	return text
}
