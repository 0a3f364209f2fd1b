package dashboard

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
)

// An action goes through these states. Only the step from ready to running changes messages, and it
// can happen only once. So a request that arrives twice does no harm.
//
//	counting → ready → running → done
//	    └────────┴────────┴────→ stopped, failed
const (
	counting = "counting"
	ready    = "ready"
	running  = "running"
	done     = "done"
	stopped  = "stopped"
	failed   = "failed"
)

const (
	// maxActions is how many actions the dashboard remembers. The audit keeps what they did.
	maxActions = 50
	// confirmWithin is how long the count of an action is valid.
	confirmWithin = 15 * time.Minute
	// maxExamples and maxSkipped limit the messages that an action lists.
	maxExamples, maxSkipped = 5, 100
	maxNote                 = 1000
)

// action is an action on messages. actions.mu guards it, so others get copies.
type action struct {
	ID string `json:"id"`
	order
	State string `json:"state"`
	// Matched is the number of messages that were counted. The action changes no others.
	Matched   int64           `json:"matched"`
	Forgotten int64           `json:"forgotten"`
	Behind    int64           `json:"behind,omitempty"`
	Changed   int64           `json:"changed"`
	AuditID   int64           `json:"audit_id,omitempty"`
	By        string          `json:"by,omitempty"`
	Error     string          `json:"error,omitempty"`
	Warnings  []string        `json:"warnings,omitempty"`
	Examples  []admin.Item    `json:"examples,omitempty"`
	Skipped   []admin.Touched `json:"skipped,omitempty"`

	// Counts describes the counted messages, and after the start the changed ones.
	Counts         admin.Counts `json:"counts"`
	SkippedExpired int64        `json:"skipped_expired,omitempty"`

	routes   []onRoute // the counted messages
	failedOn map[string][]outbox.State
	found    *admin.Found
	readyAt  time.Time
	started  bool
	stopping bool
	err      error
}

type onRoute struct {
	name     string
	messages int64
}

// Busy reports whether the action is counting or changing messages.
func (a action) Busy() bool { return a.State == counting || a.State == running }

// Started reports whether somebody has confirmed the action.
func (a action) Started() bool { return a.started }

// ShouldMatchNone reports whether a message that matches after the action shows a new failure.
func (a action) ShouldMatchNone() bool {
	return a.State == done && a.Action == admin.Retry && !slices.Contains(a.Filter.States, outbox.StateRetrying)
}

// Summary returns the counts in the words of the CLI.
func (a action) Summary() []string { return adminview.Counts(a.Counts) }

// Effects says what the action does to the counted messages.
func (a action) Effects() []string { return adminview.Effects(a.Action, a.Counts) }

// Freed warns about the blocked messages that a discard lets go.
func (a action) Freed() []string { return adminview.Freed(a.Action, a.Behind, a.State == ready) }

// Overtaken warns about the messages that a retry sends after later ones of their keys.
func (a action) Overtaken() []string { return adminview.Overtaken(a.Counts) }

// FailedElsewhere warns about the routes that would still send messages that have failed on another.
func (a action) FailedElsewhere() []string { return adminview.FailedElsewhere(a.Counts) }

// OnlyWhereFailed returns the filters that spare those routes.
func (a action) OnlyWhereFailed() (all []admin.Filter) {
	for _, route := range slices.Sorted(maps.Keys(a.failedOn)) {
		f := a.Filter
		f.Route, f.States = route, a.failedOn[route]
		all = append(all, f)
	}
	return all
}

// List returns the address of the list with the action's filter. It is not limited to the chosen messages.
func (a action) List() string {
	return address("messages", adminview.Parameters(a.Filter), "message", "")
}

// MatchedNone reports whether the count has found no message at all, not even one that it skips.
func (a action) MatchedNone() bool { return a.State == ready && a.Matched == 0 && len(a.Skipped) == 0 }

// OtherMatches finds the states and routes in which the rest of the action's filter matches.
func (v *view) OtherMatches(a action) figure[[]adminview.Match] {
	return load(v, "other matches "+a.ID, func(ctx context.Context, _ func([]adminview.Match)) ([]adminview.Match, error) {
		return adminview.OtherMatches(ctx, v.d.admin, a.Filter)
	})
}

// Unchanged is how many of the counted messages were not changed.
func (a action) Unchanged() int64 { return a.Matched - a.Changed }

// actions are the last actions, the newest first.
type actions struct {
	mu  sync.Mutex
	all []*action
}

func (s *actions) add(a *action) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.all) - 1; len(s.all) >= maxActions; i-- {
		if i < 0 {
			return refuse(http.StatusTooManyRequests, "%d actions are running: wait for one to finish, or stop one", maxActions)
		}
		if !s.all[i].Busy() {
			s.all = slices.Delete(s.all, i, i+1)
		}
	}
	s.all = slices.Insert(s.all, 0, a)
	return nil
}

// update calls change with the lock held, and returns a copy of the action.
func (s *actions) update(id string, change func(*action) error) (action, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.all {
		if a.ID == id {
			err := change(a)
			return *a, err
		}
	}
	return action{}, refuse(http.StatusNotFound, "this dashboard does not know the action, perhaps because it has restarted: the audit log shows what was done")
}

func (s *actions) get(id string) (action, error) {
	return s.update(id, func(*action) error { return nil })
}

func (s *actions) list() []action {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]action, len(s.all))
	for i, a := range s.all {
		all[i] = *a
	}
	return all
}

// prepare begins to count the messages of an order, and waits up to a second for the result.
func (d *Dashboard) prepare(ctx context.Context, o order) (action, error) {
	if o.Action.Takes() == nil {
		return action{}, refuse(http.StatusBadRequest, "%q is not an action: use retry, release, discard or replay", o.Action)
	}
	if err := o.Filter.Validate(); err != nil {
		return action{}, badRequest(err)
	}
	a := &action{ID: rand.Text(), order: o, State: counting, Warnings: o.warnings}
	if err := d.actions.add(a); err != nil {
		return action{}, err
	}
	counted := make(chan struct{})
	d.work.start(func(ctx context.Context) { defer close(counted); d.act(ctx, a, o.request(true)) })
	select {
	case <-counted:
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
	return d.actions.update(a.ID, func(a *action) error { return a.err })
}

// start confirms an action. It does nothing if the action has already started. warned means that the user
// has seen the action's page, with its warnings.
func (d *Dashboard) start(id string, user User, note string, warned bool) (action, error) {
	if err := checkNote(note); err != nil {
		return action{}, err
	}
	return d.actions.update(id, func(a *action) error {
		switch {
		case a.started:
			return nil
		case a.State != ready:
			return refuse(http.StatusConflict, "the action cannot start: its state is %s, and not ready", a.State)
		case time.Since(a.readyAt) > confirmWithin:
			return refuse(http.StatusConflict, "the messages were counted more than %.0f minutes ago: choose the action again", confirmWithin.Minutes())
		case adminview.NeedsConsent(&a.Filter, a.Counts) && !a.Force && !warned:
			return refuse(http.StatusConflict, "nothing was discarded. %s Prepare the action again with filter.route, or with force to discard on all routes",
				strings.Join(a.FailedElsewhere(), " "))
		}
		r := a.request(false)
		r.Among, r.By, r.Note = a.found, user.Name, note
		a.State, a.started, a.By, a.Skipped = running, true, user.Name, nil
		d.work.start(func(ctx context.Context) { d.act(ctx, a, r) })
		return nil
	})
}

// stop ends an action after its present transaction.
func (d *Dashboard) stop(id string) (action, error) {
	return d.actions.update(id, func(a *action) error {
		if a.stopping = true; a.State == ready {
			a.State, a.found = stopped, nil
		}
		return nil
	})
}

var errStopped = errors.New("stopped")

// act counts or changes the messages, and keeps the action up to date.
func (d *Dashboard) act(ctx context.Context, a *action, r admin.Request) {
	mu := &d.actions.mu
	r.Each = func(m admin.Touched) {
		mu.Lock()
		defer mu.Unlock()
		a.list(m)
	}
	r.Progress = func(result admin.Result) error {
		mu.Lock()
		defer mu.Unlock()
		if a.count(result); a.stopping {
			return errStopped
		}
		return nil
	}
	result, err := guarded(func() (admin.Result, error) { return d.admin.Act(ctx, r) })
	if errors.Is(err, admin.ErrResharded) {
		err = refuse(http.StatusConflict, "%w", err)
	}
	if !r.DryRun {
		d.figures.forget(nil)
	}
	mu.Lock()
	defer mu.Unlock()
	a.count(result)
	a.found = nil
	switch {
	case errors.Is(err, errStopped), r.DryRun && a.stopping:
		a.State = stopped
	case err != nil:
		a.State, a.err = failed, err
		_, a.Error = d.explain(err)
		a.Error += ". To continue, start a new action."
	case r.DryRun:
		a.State, a.found, a.readyAt = ready, result.Found, time.Now()
		a.failedOn, a.Warnings = result.FailedOn, slices.Concat(a.Warnings, a.FailedElsewhere(), a.Overtaken())
	default:
		a.State = done
	}
}

func (a *action) count(r admin.Result) {
	a.Counts, a.SkippedExpired = r.Counts, r.SkippedExpired
	if r.DryRun || a.Action == admin.Discard {
		a.Behind = r.Behind
	}
	if a.Changed, a.AuditID = r.Changed, r.AuditID; r.DryRun {
		a.Matched, a.Forgotten, a.Filter.CauseText = r.Matched, r.Forgotten, r.CauseText
	}
}

func (a *action) list(m admin.Touched) {
	if m.Left == "" && !a.started {
		i := slices.IndexFunc(a.routes, func(r onRoute) bool { return r.name == m.Route })
		if i < 0 {
			i, a.routes = len(a.routes), append(a.routes, onRoute{name: m.Route})
		}
		a.routes[i].messages++
	}
	switch {
	case m.Left != "" && len(a.Skipped) < maxSkipped:
		a.Skipped = append(a.Skipped, m)
	case m.Left == "" && !a.started && len(a.Examples) < maxExamples:
		a.Examples = append(a.Examples, m.Item)
	}
}

func checkNote(note string) error {
	if utf8.RuneCountInString(note) > maxNote {
		return refuse(http.StatusBadRequest, "the note has more than %d characters", maxNote)
	}
	return nil
}

// order says what an action is to do.
type order struct {
	Action         admin.Action `json:"action"`
	Filter         admin.Filter `json:"filter"`
	Force          bool         `json:"force"`
	SendEarly      bool         `json:"now,omitempty"`
	IncludeExpired bool         `json:"include_expired,omitempty"`

	warnings []string // about the request
}

func (o order) request(dryRun bool) admin.Request {
	return admin.Request{
		Action: o.Action, Filter: o.Filter, Force: o.Force, SendEarly: o.SendEarly, IncludeExpired: o.IncludeExpired,
		DryRun: dryRun, Wide: len(o.Filter.States) > 0,
	}
}

// orderBody is an order in an API request.
type orderBody struct {
	order
	Strict strictFilter `json:"filter"`
}

// checked rejects an empty filter field, which usually comes from an unset variable and would select
// too many messages. A retry cannot lose any, so it only warns if another field selects.
func (b orderBody) checked() (order, error) {
	o := b.order
	o.Filter = b.Strict.filter
	if len(o.Filter.IDs)+len(o.Filter.Places) > 0 { // the messages are named, so a client may send its unset fields
		return o, nil
	}
	for _, name := range b.Strict.empty {
		if o.Action != admin.Retry || !selects(o.Filter) {
			return order{}, badRequest(fmt.Errorf("filter.%s: %w", name, adminview.ErrEmpty))
		}
		o.warnings = append(o.warnings, fmt.Sprintf("filter.%s is empty, and is ignored: give a value, or leave it out", name))
	}
	return o, nil
}

// selects reports whether any field of the filter narrows the selection.
func selects(f admin.Filter) bool {
	f.CauseText = ""
	text, err := json.Marshal(f) // it omits the unset fields
	return err == nil && string(text) != "{}"
}

// strictFilter rejects repeated fields and notes the empty ones. encoding/json would silently drop both.
type strictFilter struct {
	filter admin.Filter
	empty  []string // the names of fields that are null or empty
}

func (f *strictFilter) UnmarshalJSON(text []byte) error {
	in := json.NewDecoder(bytes.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode(&f.filter); err != nil {
		return err
	}
	// The text is a valid object or null, so reading it again cannot fail.
	in = json.NewDecoder(bytes.NewReader(text))
	_, _ = in.Token()
	for seen := map[string]bool{}; in.More(); {
		token, _ := in.Token()
		name := strings.ToLower(fmt.Sprint(token))
		var value any
		_ = in.Decode(&value)
		switch list, isList := value.([]any); {
		case seen[name]:
			return fmt.Errorf("filter.%s: %w", name, adminview.ErrRepeated)
		case value == nil, name == "until" && f.filter.Until.IsZero(), isList && len(list) == 0, value == "" && name != "key" && name != "cause_text":
			f.empty = append(f.empty, name)
		}
		seen[name] = true
	}
	return nil
}
