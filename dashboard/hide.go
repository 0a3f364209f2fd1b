package dashboard

import (
	"context"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/topics"
)

// hidingStore leaves out what Config.HidePayloads hides. Filters get only what is left, so nobody
// can find hidden text by searching for it.
type hidingStore struct {
	limitedStore
	routes []string
}

// whyHidden says why the payload of a message must not be shown. on are routes that have the
// message. It returns an empty string if the payload may be shown.
type whyHidden func(at admin.Place, topic string, on ...string) string

// rule reads the current and former topics of the hidden routes. In doubt it hides:
// the name of a route may be misspelled, or its relay may not have started yet.
func (s hidingStore) rule(ctx context.Context) whyHidden {
	always := func(why string) whyHidden { return func(admin.Place, string, ...string) string { return why } }
	if len(s.routes) == 0 {
		return always("")
	}
	if slices.Contains(s.routes, "*") {
		return always("This dashboard is configured to hide all payloads.")
	}
	why := func(route string) string {
		return "This dashboard is configured to hide the payloads of route " + route + "."
	}
	status, err := s.limitedStore.Status(ctx, admin.StatusOptions{CountUpTo: 1, LookBack: 1, RoutesOnly: true})
	takes := make([]contract.TopicHistory, len(s.routes))
	current := make([]string, len(s.routes)) // a hidden route may have been renamed
	for i, name := range s.routes {
		route := status.Route(name)
		if err == nil && route != nil && len(route.Topics) > 0 {
			current[i] = route.Name
			takes[i], err = s.topicsOf(ctx, route)
		}
		if err != nil || takes[i] == nil {
			return always(why(name) + " Its topics are not known, so all payloads are hidden.")
		}
	}
	return func(at admin.Place, topic string, on ...string) string {
		for i, name := range s.routes {
			if takes[i](at.Shard, at.Seq, topic) || slices.Contains(on, current[i]) {
				return why(name)
			}
		}
		return ""
	}
}

// topicsOf matches the route's current and former topics.
func (s hidingStore) topicsOf(ctx context.Context, route *admin.RouteStatus) (contract.TopicHistory, error) {
	current, err := topics.Matcher(route.Topics)
	if err != nil {
		return nil, err
	}
	former, err := s.TopicHistory(ctx, route.Name)
	if err != nil {
		return nil, err
	}
	return func(shard int, seq int64, topic string) bool {
		return current(topic) || former(shard, seq, topic)
	}, nil
}

func (s hidingStore) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	w, err := s.limitedStore.Scan(ctx, scan)
	if err != nil || len(s.routes) == 0 || !slices.ContainsFunc(w.Items, func(m admin.Item) bool { return m.Error != "" }) {
		return w, err
	}
	hidden := s.rule(ctx)
	for i := range w.Items {
		if m := &w.Items[i]; hidden(m.Place, m.Topic, m.Route) != "" {
			m.Error = errortext.HideError(m.Wait.Reason, m.Error)
		}
	}
	return w, nil
}

func (s hidingStore) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	status, err := s.limitedStore.Status(ctx, o)
	if len(s.routes) > 0 {
		adminview.HideInStatus(&status)
	}
	return status, err
}

func (s hidingStore) Audit(ctx context.Context, before int64, limit int) ([]admin.Entry, error) {
	entries, err := s.limitedStore.Audit(ctx, before, limit)
	s.hideInAudit(entries)
	return entries, err
}

// History leaves the attempts to readMessage, which knows whether their message is hidden.
func (s hidingStore) History(ctx context.Context, at admin.Place, id uuid.UUID) (admin.History, error) {
	history, err := s.limitedStore.History(ctx, at, id)
	s.hideInAudit(history.Actions)
	return history, err
}

// hideInAudit hides the errors that filters quote. An entry does not say which topics they are about.
func (s hidingStore) hideInAudit(entries []admin.Entry) {
	for i := range entries {
		if len(s.routes) == 0 || entries[i].Filter == nil {
			continue
		}
		f := *entries[i].Filter
		f.Error, f.CauseText = adminview.Hide(f.Error), ""
		entries[i].Filter = &f
	}
}

// Contents leaves out hidden messages, so that no filter on headers or payloads finds them.
func (s hidingStore) Contents(ctx context.Context, items []admin.Item, most int, each func(int64, map[string]string, []byte)) error {
	why, hidden := s.rule(ctx), map[int64]bool{}
	for i := range items {
		if m := &items[i]; why(m.Place, m.Topic, m.Route) != "" {
			hidden[m.Seq] = true
		}
	}
	shown := slices.DeleteFunc(slices.Clone(items), func(m admin.Item) bool { return hidden[m.Seq] })
	if len(shown) == 0 {
		return nil
	}
	return s.limitedStore.Contents(ctx, shown, most, each)
}

// hidesAll reports whether all payloads of this kind are hidden on a route, or on all routes if route is empty.
func (s hidingStore) hidesAll(route string, kind adminview.Kind) bool {
	return slices.Contains(s.routes, "*") || slices.Contains(s.routes, route) || len(s.routes) > 0 && kind == adminview.KindOf(admin.Timer)
}

// maySearch refuses a search that could find nothing, because all that it would read is hidden.
func (s hidingStore) maySearch(f *admin.Filter) error {
	if f.Header+f.Payload != "" && s.hidesAll(f.Route, adminview.KindOf(f.States...)) {
		return refuse(http.StatusForbidden, "this dashboard is configured to hide these payloads and headers, so they cannot be searched: search by key, type or time")
	}
	return nil
}

// TimerTable returns the store's timers, with its limits and without hidden content.
func (s hidingStore) TimerTable() timers.Table[admin.Entry] {
	return hidingTimers{s, s.store.TimerTable()}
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

// timersHidden says why a dashboard that hides any route shows the content of no timer. A timer belongs to no
// route until it fires, and nothing records which routes had its topic when it was set.
const timersHidden = "This dashboard is configured to hide payloads, which includes those of all timers."

// Scan leaves out hidden payloads, headers and errors, so that no filter on them finds the timer.
func (t hidingTimers) Scan(ctx context.Context, q timers.Query) ([]timers.Timer, error) {
	rows, err := inTurn(ctx, t.store.limitedStore, func() ([]timers.Timer, error) { return t.table.Scan(ctx, q) })
	if len(t.store.routes) > 0 {
		for i := range rows {
			rows[i].Payload, rows[i].Headers, rows[i].Error = nil, nil, adminview.Hide(rows[i].Error)
		}
	}
	return rows, err
}
