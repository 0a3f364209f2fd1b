package dashboard

import (
	"context"
	"errors"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
)

// view is one rendering of a page. Templates call its exported methods.
type view struct {
	page
	Path     string
	Query    url.Values
	User     User
	LoggedIn bool
	InFleet  bool
	Body     template.HTML

	d          *Dashboard
	code       int
	deadline   time.Time      // for all figures together
	loaded     map[string]any // so that all parts of the page show the same figures
	incomplete bool           // a figure or an action is under way
}

const statusKey = "status"

// read loads the figure that a function reads with these parameters.
func read[T any](v *view, name string, q url.Values, fn func(context.Context, url.Values) (T, error)) figure[T] {
	return load(v, address(name, q), func(ctx context.Context, _ func(T)) (T, error) { return fn(ctx, q) })
}

// silentAfter is how long the database may take for the status before pages say that it is silent.
const silentAfter = 5 * time.Second

// Status never returns an old status for long. That could say that everything flows.
func (v *view) Status() figure[state] {
	f := read(v, statusKey, nil, v.d.readStatus)
	if f.Waiting > silentAfter && f.Error == "" {
		return figure[state]{Error: "the database has not responded for " + duration(f.Waiting)}
	}
	return f
}

func (v *view) Message() figure[message]  { return read(v, "message", v.Query, v.d.readMessage) }
func (v *view) Audit() figure[auditList]  { return read(v, "audit", v.Query, v.d.readAudit) }
func (v *view) Entry() figure[entry]      { return read(v, "entry", v.Query, v.d.readEntry) }
func (v *view) Checks() figure[checkList] { return read(v, "doctor", nil, v.d.readChecks) }

func (v *view) Keys(route, key string) figure[admin.BlockedKeys] {
	return read(v, "keys", url.Values{"route": {route}, "key": {key}}, v.d.readKeys)
}

func (v *view) Messages() figure[messageList] {
	return load(v, address("messages", v.Query), func(ctx context.Context, show func(messageList)) (messageList, error) {
		return v.d.searchRows(ctx, v.Query, show)
	})
}

func (v *view) Groups() figure[admin.Groups] {
	return load(v, address("failures", v.Query), func(ctx context.Context, show func(admin.Groups)) (admin.Groups, error) {
		return v.d.readGroups(ctx, v.Query, show)
	})
}

func (v *view) Action() (f figure[action]) {
	a, err := v.d.actions.get(v.Query.Get("id"))
	if err != nil {
		v.code, f.Error = v.d.explain(err)
	}
	f.Value, f.OK, v.incomplete = a, err == nil, v.incomplete || a.Busy()
	return f
}

// Changed returns the first messages that an action has changed.
func (v *view) Changed(a action) figure[entry] {
	return read(v, "entry", url.Values{"id": {strconv.FormatInt(a.AuditID, 10)}, "limit": {"10"}}, v.d.readEntry)
}

// MatchNow counts the messages of an action again.
func (v *view) MatchNow(a action) figure[int64] {
	return load(v, "match "+a.ID, func(ctx context.Context, _ func(int64)) (int64, error) {
		result, err := v.d.admin.Act(ctx, a.request(true))
		if adminview.KindOf(a.Filter.States...).DiscardDeletes && errors.Is(err, admin.ErrNotFound) {
			return 0, nil
		}
		return result.Matched, err
	})
}

// Running returns the actions that are changing messages, except the one on this page.
func (v *view) Running() []action {
	return slices.DeleteFunc(v.d.actions.list(), func(a action) bool { return a.State != running || a.ID == v.Query.Get("id") })
}

// Routes returns the routes that the address asks for. The Status must be OK.
func (v *view) Routes() []*route {
	return v.Status().Value.Worst(admin.DefaultLimit, v.Query.Get("route"))
}

// Enqueued returns how many messages a second were enqueued lately.
func (v *view) Enqueued() string {
	if all := v.d.samples.list(); len(all) > 0 && v.d.now().Sub(all[len(all)-1].At) < maxSample {
		return rate(all[len(all)-1].Enqueued)
	}
	return "–"
}

func (v *view) Ago(t time.Time) string {
	return duration(admin.Age(t, v.d.now()).Truncate(time.Second))
}
func (v *view) In(t time.Time) string { return duration(admin.Age(v.d.now(), t).Round(time.Second)) }

// IsDue reports whether a time has come.
func (v *view) IsDue(t time.Time) bool { return !t.After(v.d.now()) }

func (v *view) Hides() []string           { return v.d.config.HidePayloads }
func (v *view) Name() string              { return v.d.config.Name }
func (v *view) MaxAge() string            { return duration(v.d.config.MaxAge) }
func (v *view) AllStates() []outbox.State { return append(slices.Clone(admin.States), admin.NoRoute) }
func (v *view) Incomplete() bool          { return v.incomplete }
func (v *view) Live() bool                { return v.live }
func (v *view) Now() time.Time            { return v.d.now() }
func (v *view) Streams() bool             { return v.live || v.incomplete }

// LastRead returns when the database last answered. It is zero if it has never done so.
func (v *view) LastRead() time.Time {
	if at := v.d.lastRead.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// WindowTitle puts the number of problems into the browser's tab, or that the database is unavailable.
func (v *view) WindowTitle() string {
	title := v.Title + " · Postrider"
	if v.Status().Error != "" {
		return "(!) Database unavailable · " + title
	}
	if n := v.Status().Value.CardCount(); n > 0 {
		return "(" + count(n) + ") " + title
	}
	return title
}

// Tabs returns the pages of the navigation.
func (v *view) Tabs() (tabs []page) {
	for _, path := range []string{"", "failures", "keys", "messages", "routes", "relays", "doctor", "audit"} {
		if path != "doctor" || v.d.config.Doctor != nil {
			tabs = append(tabs, pages[path])
		}
	}
	return tabs
}

// Chosen reports whether the filter in the address names a state.
func (v *view) Chosen(state outbox.State) bool {
	return slices.Contains(adminview.Words(v.Query["state"]), string(state))
}

// Parameters returns the parameters of the address without those for paging.
func (v *view) Parameters() url.Values {
	q := withoutEmpty(v.Query)
	q.Del("after")
	q.Del("limit")
	return q
}

// Filter is like Parameters, but has the filter that a search has used in place of the search.
func (v *view) Filter() url.Values {
	if v.Path != "messages" {
		return v.Parameters()
	}
	if s := v.Messages().Value.Search; s != nil {
		return s.filter(v.Parameters())
	}
	return withoutSearch(v.Parameters())
}
