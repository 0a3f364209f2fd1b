package dashboard

import (
	"context"
	"math"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/internal/text/admintext"
)

// timerPlace stands for the place that a timer gets when it fires: after all stored messages.
var timerPlace = admin.Place{Seq: math.MaxInt64}

// Timers returns the store's timers, with its limits and without hidden content. It is nil if there are none.
func (s hidingStore) Timers() any {
	if table := timers.TableOf[admin.Entry](s.Store); table != nil {
		return hidingTimers{s, table}
	}
	return nil
}

// hidingTimers implements timers.Table.
type hidingTimers struct {
	store hidingStore
	table timers.Table[admin.Entry]
}

func (t hidingTimers) Summary(ctx context.Context) (timers.Summary, error) {
	return inTurn(ctx, t.store.limitedStore, func() (timers.Summary, error) { return t.table.Summary(ctx) })
}

func (t hidingTimers) Delete(ctx context.Context, list []timers.Timer, entry *admin.Entry) ([]timers.Name, error) {
	return inTurn(ctx, t.store.limitedStore, func() ([]timers.Name, error) { return t.table.Delete(ctx, list, entry) })
}

// Scan leaves out hidden payloads and headers, so that no filter on them finds the timer.
func (t hidingTimers) Scan(ctx context.Context, q timers.Query) ([]timers.Timer, error) {
	rows, err := inTurn(ctx, t.store.limitedStore, func() ([]timers.Timer, error) { return t.table.Scan(ctx, q) })
	if !q.Payloads || len(rows) == 0 {
		return rows, err
	}
	hidden := t.store.rule(ctx)
	for i := range rows {
		if hidden(timerPlace, rows[i].Topic) != "" {
			rows[i].Payload, rows[i].Headers = nil, nil
		}
	}
	return rows, err
}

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

// Overdue returns by how much a timer is overdue. It is empty if it is not.
func (v *view) Overdue(s admin.Standing, scheduled time.Time) string {
	return admintext.Overdue(s, scheduled, v.d.now())
}

// Noun returns the word for what the filter in the address selects.
func (v *view) Noun() string {
	if v.Chosen(admin.Timer) {
		return "timer"
	}
	return "message"
}

// handle returns what names a message in an address: its reference, or a timer's ID.
func handle(m admin.Item) string {
	if m.State == admin.Timer {
		return m.ID.String()
	}
	return m.Place.String()
}

// ForTimer returns the button that discards one timer.
func (v *view) ForTimer(m message) buttons {
	return v.buttons(link("actions", "message", m.ID, "state", admin.Timer), "", admin.Timer)
}
