package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/text/topics"
)

// With each check, a relay corrects what the table says about its schedules and routes. Old and new relays take turns at that
// during a deploy. Each change of the roster causes a check, so the table ends with the schedules of those that stay.

// changeLooksBack is how far a changed expression reaches into the past. A deploy may have met a time of both expressions.
const changeLooksBack = time.Minute

// readDeclared is read, after it has corrected the table.
func (l *scheduleLoop) readDeclared(ctx context.Context) (map[string]schedules.Row, time.Time, error) {
	rows, now, err := l.read(ctx)
	if err == nil {
		err = l.withdraw(ctx, rows)
	}
	if err != nil {
		return nil, now, err
	}
	lacking := l.lacking(rows)
	if len(lacking) == 0 {
		return rows, now, nil
	}
	if err := l.table.Declare(ctx, lacking); err != nil {
		return nil, now, err
	}
	return l.read(ctx)
}

// lacking returns the relay's schedules that differ from their rows, or have none.
func (l *scheduleLoop) lacking(rows map[string]schedules.Row) (all []schedules.Row) {
	for _, s := range l.own {
		want := schedules.Row{Topic: s.Topic, ID: s.id, Times: s.Times, Route: l.routeOf(s.Topic), Reached: l.began}
		if have, exists := rows[s.Topic]; exists {
			if have.Times == want.Times && have.Route == want.Route {
				continue
			}
			want.Reached = l.changeTime(&have)
		}
		all = append(all, want)
	}
	return all
}

// changeTime returns after which time the relay's expression replaces that of a row. A change adds no run for the past, but
// it also cancels none that is owed.
func (l *scheduleLoop) changeTime(row *schedules.Row) time.Time {
	at := l.began.Add(-changeLooksBack)
	if stored, err := cron.Parse(row.Cron, row.TimeZone); err == nil { // otherwise it is from a later release
		if missed := stored.Next(row.Reached); !missed.IsZero() && !missed.After(at) {
			return missed.Add(-time.Second)
		}
	}
	return at
}

// routeOf returns the stored name of the relay's first route for a topic, or else of its first route.
func (l *scheduleLoop) routeOf(topic string) string {
	routes := l.relay.running()
	first := slices.IndexFunc(routes, func(r *route) bool { return topics.Match(r.Topics, topic) })
	return routes[max(first, 0)].storedName
}

// withdraw records which schedules the relay's routes no longer have, so that status does not expect their runs while no relay is
// running.
func (l *scheduleLoop) withdraw(ctx context.Context, rows map[string]schedules.Row) error {
	var routes, removed []string
	for _, route := range l.relay.running() {
		routes = append(routes, route.storedName)
	}
	for topic, row := range rows {
		_, isOwn := slices.BinarySearchFunc(l.own, topic, func(s recurrence, topic string) int { return cmp.Compare(s.Topic, topic) })
		if !isOwn && slices.Contains(routes, row.Route) {
			removed = append(removed, topic)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	slices.Sort(removed)
	return l.table.Withdraw(ctx, removed, routes)
}
