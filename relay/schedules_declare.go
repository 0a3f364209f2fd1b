package relay

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/schedules"
	"github.com/postrider/postrider/internal/text/topics"
)

// A starting relay tells the store which schedules it has, and which ones its routes no longer have.

// changeLooksBack is how far a changed expression reaches into the past. A deploy may have met a time of both expressions.
const changeLooksBack = time.Minute

// readDeclared is read, after it has saved the schedules that the store lacks.
func (l *scheduleLoop) readDeclared(ctx context.Context) (map[string]schedules.Row, time.Time, error) {
	rows, now, err := l.read(ctx)
	if err != nil {
		return nil, now, err
	}
	lacking := l.lacking(rows)
	if len(lacking) == 0 {
		l.declared = true
		return rows, now, nil
	}
	if err := l.table.Declare(ctx, lacking); err != nil {
		return nil, now, err
	}
	l.declared = true
	return l.read(ctx)
}

// lacking returns the schedules that are new or changed, or that a failover has lost. It leaves alone what a later relay
// has declared.
func (l *scheduleLoop) lacking(rows map[string]schedules.Row) (all []schedules.Row) {
	for _, s := range l.own {
		want := schedules.Row{Topic: s.Topic, ID: s.id, Times: s.Times, Route: l.routeOf(s.Topic), Reached: l.began}
		have, exists := rows[s.Topic]
		if exists {
			want.Reached = l.began.Add(-changeLooksBack)
		}
		wasLost := have.Times != want.Times && have.Reached.Before(want.Reached)
		differs := have.Times != want.Times || have.Route != want.Route
		if wasLost || (differs && !l.declared) {
			all = append(all, want)
		}
	}
	return all
}

// routeOf returns the stored name of the relay's first route for a topic, or else of its first route.
func (l *scheduleLoop) routeOf(topic string) string {
	routes := l.relay.running()
	first := slices.IndexFunc(routes, func(r *route) bool { return topics.Match(r.Topics, topic) })
	return routes[max(first, 0)].storedName
}

// begin records which schedules the relay's routes no longer have, so that status does not expect their runs while no relay is
// running. Nothing else depends on that, so an error is left to the next start.
func (l *scheduleLoop) begin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, l.relay.config.Lease)
	defer cancel()
	var routes, removed []string
	for _, route := range l.relay.running() {
		routes = append(routes, route.storedName)
	}
	rows, _, err := l.read(ctx)
	for _, row := range rows {
		isOwn := slices.ContainsFunc(l.own, func(s recurrence) bool { return s.Topic == row.Topic })
		if !isOwn && slices.Contains(routes, row.Route) {
			removed = append(removed, row.Topic)
		}
	}
	if len(removed) > 0 {
		err = l.table.Withdraw(ctx, slices.Sorted(slices.Values(removed)), routes)
	}
	if err != nil {
		l.relay.config.Logger.Debug("cannot look for removed schedules", "error", describe(err))
	}
}
