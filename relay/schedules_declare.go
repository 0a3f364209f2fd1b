package relay

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// With each check, a relay corrects what the table says about its schedules and routes. Old and new relays take turns at that
// during a deploy. Each change of the roster causes a check, so the table ends with the schedules of those that stay.

const (
	// changeLooksBack is how far a changed expression reaches into the past. A deploy may have met a time of both expressions.
	changeLooksBack = time.Minute
	// returnLooksBack is how far a schedule that was removed reaches into the past. A rollback may have met one of its times.
	returnLooksBack = 15 * time.Minute
)

// readDeclared is read, after it has corrected the table.
func (l *scheduleLoop) readDeclared(ctx context.Context) (map[string]schedules.Row, error) {
	rows, err := l.read(ctx)
	if err == nil {
		err = l.withdraw(ctx, rows)
	}
	if err != nil {
		return nil, err
	}
	lacking := l.lacking(rows)
	if len(lacking) == 0 {
		return rows, nil
	}
	if err := l.table.Declare(ctx, lacking); err != nil {
		return nil, err
	}
	return l.read(ctx)
}

// lacking returns the relay's schedules that differ from their rows, or have none.
func (l *scheduleLoop) lacking(rows map[string]schedules.Row) (all []schedules.Row) {
	for _, s := range l.own {
		want := schedules.Row{Topic: s.Topic, ID: s.id, Times: s.Times, Route: s.route, Reached: l.began}
		if have, exists := rows[s.Topic]; exists {
			if have.Times == want.Times && have.Route == want.Route {
				continue
			}
			want.Reached = l.changeTime(&have)
			if returned := l.began.Add(-returnLooksBack); have.Route == "" && returned.After(want.Reached) {
				want.Reached = returned
			}
		}
		all = append(all, want)
	}
	return all
}

// changeTime returns after which time the relay's expression replaces that of a row. A change adds no run for the past, but
// it also cancels none that is owed.
func (l *scheduleLoop) changeTime(row *schedules.Row) time.Time {
	at := l.began.Add(-changeLooksBack)
	if stored, err := cron.ParseStored(row.Cron, row.TimeZone); err == nil { // otherwise it is from a later release
		if missed := stored.Next(stored.Reached(row.Reached, row.LastLocal)); !missed.IsZero() && !missed.After(at) {
			return missed.Add(-time.Second)
		}
	}
	return at
}

// withdraw records which schedules the relay's routes no longer have, so that their times are not owed, and status does not
// expect their runs while no relay is running.
func (l *scheduleLoop) withdraw(ctx context.Context, rows map[string]schedules.Row) error {
	var routes, removed []string
	for _, route := range l.relay.running() {
		routes = append(routes, route.storedName)
	}
	for topic, row := range rows {
		if l.ownOf(topic) == nil && slices.Contains(routes, row.Route) {
			removed = append(removed, topic)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	slices.Sort(removed)
	return l.table.Withdraw(ctx, removed, routes)
}
