package dashboard

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// messageList is one page of the messages that match a filter.
type messageList struct {
	Messages []admin.Item `json:"messages"`
	// NewestFirst is false if the messages are sorted by route, shard and number.
	NewestFirst bool             `json:"newest_first"`
	Looked      int              `json:"looked_at"`
	NotFound    []admin.NotFound `json:"not_found,omitempty"`
	// After is the parameter for the next page. It is empty on the last one.
	After     string `json:"after,omitempty"`
	Searching bool   `json:"-"`
	// PreviewError says why a page has no previews.
	PreviewError string `json:"-"`
	// Search is nil unless the page's search field has a text.
	Search *search `json:"-"`
}

// readMessages returns a list for the API.
func (d *Dashboard) readMessages(ctx context.Context, q url.Values) (messageList, error) {
	f, err := d.filter(ctx, q, "after", "limit", "preview")
	if err != nil {
		return messageList{}, err
	}
	preview := q.Get("preview")
	if preview != "" && preview != "true" && preview != "false" {
		return messageList{}, refuse(http.StatusBadRequest, "preview: %q is neither true nor false", preview)
	}
	list, err := d.listMessages(ctx, q, admin.NewestQuery{Filter: f})
	if err == nil && preview == "true" {
		err = d.admin.Preview(ctx, list.Messages, f.Payload)
	}
	return list, err
}

// readRows returns a list for a page. It also has previews, and the messages that no route takes.
func (d *Dashboard) readRows(ctx context.Context, q url.Values, show func(messageList)) (messageList, error) {
	f, err := d.filter(ctx, q, "after", "limit")
	if err != nil {
		return messageList{}, err
	}
	list, err := d.listMessages(ctx, q, admin.NewestQuery{Filter: adminview.WithUnrouted(f), ByMessage: true, Progress: func(p admin.NewestPage) {
		show(messageList{Messages: p.Messages, NewestFirst: true, Looked: p.Looked, Searching: true})
	}})
	if err != nil {
		return list, err
	}
	if err := d.admin.Preview(ctx, list.Messages, f.Payload); err != nil {
		_, list.PreviewError = d.explain(err)
	}
	return list, nil
}

// listMessages takes messages from an index if the filter allows that. Otherwise it searches from the
// newest message, because people mostly look for recent ones.
func (d *Dashboard) listMessages(ctx context.Context, q url.Values, search admin.NewestQuery) (messageList, error) {
	f := search.Filter
	indexed := f.ParkedOnly() || f.Only(outbox.StatePending) || f.Error+f.Cause != "" || len(f.IDs)+len(f.Places) > 0
	if !indexed && adminview.KindOf(f.States...).HasPlace {
		return d.searchMessages(ctx, q, search)
	}
	after, limit, err := paging(q)
	if err != nil {
		return messageList{}, err
	}
	page, err := d.admin.List(ctx, admin.Query{Filter: f, After: after, Limit: limit})
	return messageList{Messages: page.Messages, Looked: page.Looked, NotFound: page.NotFound, After: adminview.After(page.Next)}, err
}

func (d *Dashboard) searchMessages(ctx context.Context, q url.Values, query admin.NewestQuery) (messageList, error) {
	limit, err := number("limit", q.Get("limit"), admin.MaxLimit)
	if err != nil {
		return messageList{}, err
	}
	query.Limit = int(limit)
	for _, word := range adminview.Words(q["after"]) {
		place, err := admin.ParsePlace(word)
		if err != nil {
			return messageList{}, refuse(http.StatusBadRequest, "after: %w", err)
		}
		query.From = append(query.From, place)
	}
	page, err := d.admin.Newest(ctx, query)
	var next []string
	for _, place := range page.Next {
		next = append(next, place.String())
	}
	return messageList{Messages: page.Messages, NewestFirst: true, Looked: page.Looked, After: strings.Join(next, ",")}, err
}

// searchField is a part of a message in which the search field looks.
type searchField struct {
	Parameter string // the filter that does it
	Name      string // follows "search in"
	Matches   string // stands between "messages whose" and the text
}

// searchFields has the most exact one first.
var searchFields = []searchField{
	{"message", "ids and references", "id or reference is"},
	{"key", "exact keys", "key is"},
	{"key_prefix", "key prefixes", "key begins with"},
	{"payload", "payloads", "payload contains"},
	{"error", "errors", "last error contains"},
}

// search says how the text in the search field was used.
type search struct {
	Text string
	// In is the field that the list is for. Its Parameter is empty if all were searched without a match.
	In searchField
	// Fields are all fields that can be searched for the text.
	Fields []searchField
}

// Others returns the fields that the list is not for.
func (s *search) Others() []searchField {
	return slices.DeleteFunc(slices.Clone(s.Fields), func(f searchField) bool { return f == s.In })
}

// searchRows is readRows with the parameters q and in. It lists the matches of the first field that
// has any, or of the field that in names. So a list always has a plain filter, which actions can use.
func (d *Dashboard) searchRows(ctx context.Context, q url.Values, show func(messageList)) (messageList, error) {
	text, chosen := clean.Trim(q.Get("q")), q.Get("in")
	if text == "" {
		return d.readRows(ctx, withoutSearch(q), show)
	}
	fields := d.searchable(q, text)
	if chosen != "" && !slices.ContainsFunc(fields, func(f searchField) bool { return f.Parameter == chosen }) {
		return messageList{}, refuse(http.StatusBadRequest, "in: cannot search for this text in %q: remove the parameter to search all fields", chosen)
	}
	empty := messageList{Search: &search{Text: text, Fields: fields}}
	for _, field := range fields {
		if chosen != "" && chosen != field.Parameter {
			continue
		}
		s := &search{Text: text, In: field, Fields: fields}
		list, err := d.readRows(ctx, s.filter(q), func(partial messageList) {
			partial.Search = s
			show(partial)
		})
		if errors.Is(err, admin.ErrNotFound) { // a key can look like an id or a reference
			list, err = messageList{}, nil
		}
		list.Search = s
		if err != nil || len(list.Messages) > 0 || chosen != "" {
			return list, err
		}
		if list.After != "" && empty.After == "" { // this field has older messages left to search
			empty = list
		}
	}
	return empty, nil
}

// searchable leaves out the fields that cannot contain the text, that are hidden, or that another filter uses.
func (d *Dashboard) searchable(q url.Values, text string) []searchField {
	return slices.DeleteFunc(slices.Clone(searchFields), func(f searchField) bool {
		if q.Get(f.Parameter) != "" {
			return true
		}
		switch f.Parameter {
		case "message":
			_, place, err := adminview.ParseMessage(text)
			return err != nil || (place.Seq > 0 && !kindOf(q).HasPlace)
		case "key", "key_prefix":
			return q.Get("no_key") != ""
		case "payload":
			return d.store.hidesAll(clean.Trim(q.Get("route")), kindOf(q))
		}
		return false
	})
}

// filter replaces the search in q by the filter of its field.
func (s *search) filter(q url.Values) url.Values {
	q = withoutSearch(q)
	if s.In.Parameter != "" {
		q.Set(s.In.Parameter, s.Text)
	}
	return q
}

func withoutSearch(q url.Values) url.Values {
	q = maps.Clone(q)
	q.Del("q")
	q.Del("in")
	return q
}

// row is a message in a list. On has its state on each route that the list has it for.
type row struct {
	admin.Item
	On []admin.Item
}

// Rows returns one row for each message.
func (l messageList) Rows() (rows []row) {
	index := map[admin.Place]int{}
	for _, m := range l.Messages {
		i, known := index[m.Place]
		if !known || !adminview.KindOf(m.State).HasPlace {
			i, index[m.Place] = len(rows), len(rows)
			rows = append(rows, row{Item: m})
		}
		rows[i].On = append(rows[i].On, m)
	}
	return rows
}

// Due returns when a scheduled message is due. It is zero for other messages.
func (v *view) Due(m admin.Item) time.Time { return adminview.Due(&m, v.d.now()) }

// PageSizes returns the numbers of rows that the page offers.
func (v *view) PageSizes() []string { return []string{"50", "200", "1000"} }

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
	chosen := slices.Sorted(slices.Values(adminview.Words(v.Query["state"])))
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
