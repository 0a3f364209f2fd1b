package dashboard

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// buttons is a form that prepares an action.
type buttons struct {
	Address string
	Actions []admin.Action
	Label   string // follows the action's name
}

// ForFilter returns the actions that work on all states of the filter in the address.
func (v *view) ForFilter() buttons {
	states := slices.DeleteFunc(append(v.AllStates(), admin.Timer), func(s outbox.State) bool { return !v.Chosen(s) })
	return v.buttons(address("actions", v.Filter()), " all that match", states...)
}

// InGroup returns the parameters that select a group, within the filter in the address.
func (v *view) InGroup(g admin.Group) url.Values {
	q := v.Filter()
	maps.Copy(q, adminview.Parameters(g.Filter()))
	return q
}

func (v *view) ForGroup(g admin.Group) buttons {
	b := v.buttons(address("actions", v.InGroup(g)), "", g.State)
	if g.Reason == waits.Incomplete {
		b.dropRetry()
	}
	return b
}

func (v *view) ForMessage(route string, at admin.Place, s admin.Standing) buttons {
	b := v.buttons(link("actions", "route", route, "message", at, "state", s.State), "", s.State)
	isParked := !s.ChangedAt.IsZero() // otherwise it is pending and needs no retry, or it was never routed
	if !isParked || s.Wait.Reason == waits.Incomplete {
		b.dropRetry()
	}
	if s.Holds && v.User.Operator {
		b.Actions = slices.Insert(b.Actions, 1, admin.Release)
	}
	return b
}

func (b *buttons) dropRetry() {
	b.Actions = slices.DeleteFunc(b.Actions, func(a admin.Action) bool { return a == admin.Retry })
}

// ForTimer returns the button that discards one timer.
func (v *view) ForTimer(m message) buttons {
	return v.buttons(link("actions", "message", m.ID, "state", admin.Timer), "", admin.Timer)
}

// ForChosen returns the actions that work on some message of a list. The form names the messages.
func (v *view) ForChosen(l messageList) buttons {
	b := buttons{Address: address("actions", v.Filter())}
	for _, a := range []admin.Action{admin.Retry, admin.Replay, admin.Discard} {
		if v.User.Operator && slices.ContainsFunc(l.Messages, func(m admin.Item) bool { return adminview.Accepts(a, m.State) }) {
			b.Actions = append(b.Actions, a)
		}
	}
	return b
}

func (v *view) buttons(address, label string, states ...outbox.State) buttons {
	b := buttons{Address: address, Label: label}
	for _, a := range []admin.Action{admin.Retry, admin.Replay, admin.Discard} {
		refused := func(s outbox.State) bool { return !adminview.Accepts(a, s) }
		if v.User.Operator && len(states) > 0 && !slices.ContainsFunc(states, refused) {
			b.Actions = append(b.Actions, a)
		}
	}
	return b
}

// prepareForm counts the messages of the filter in the address, and leads to the confirmation.
func (d *Dashboard) prepareForm(w http.ResponseWriter, r *http.Request, _ User) error {
	q := r.URL.Query()
	if r.PostForm.Has("chosen") { // rows of a list. The form always sends the field, so no row never means all
		if q["message"] = adminview.Words(r.PostForm["chosen"]); len(q["message"]) == 0 {
			return refuse(http.StatusBadRequest, "no message is chosen: go back, and tick at least one row")
		}
	}
	for name, values := range q {
		blank := func(value string) bool { return value == "" || name != "key" && clean.Trim(value) == "" }
		if slices.ContainsFunc(values, blank) || name == "message" && len(adminview.Words(values)) == 0 {
			return refuse(http.StatusBadRequest, "the parameter %q: %w", name, adminview.ErrEmpty)
		}
	}
	filter, err := d.filter(r.Context(), q)
	if err != nil {
		return err
	}
	a, err := d.prepare(r.Context(), order{
		Action: admin.Action(r.PostFormValue("action")), Filter: filter, Force: r.PostFormValue("force") != "",
		SendEarly: r.PostFormValue("now") != "", IncludeExpired: r.PostFormValue("include_expired") != "",
	})
	if err == nil {
		redirect(w, link("action", "id", a.ID))
	}
	return err
}

// actionForm starts or stops an action.
func (d *Dashboard) actionForm(w http.ResponseWriter, r *http.Request, user User) (err error) {
	id := r.FormValue("id")
	switch step := r.PostFormValue("step"); step {
	case "start":
		_, err = d.start(id, user, clean.Trim(r.PostFormValue("note")), true)
	case "stop":
		_, err = d.stop(id)
	default:
		err = refuse(http.StatusBadRequest, "the step %q is neither start nor stop", step)
	}
	if err == nil {
		redirect(w, link("action", "id", id))
	}
	return err
}

func (d *Dashboard) pauseForm(w http.ResponseWriter, r *http.Request, user User) error {
	route, pause, note := r.FormValue("route"), r.URL.Path == "/pause", clean.Trim(r.PostFormValue("note"))
	if pause && note == "" {
		return refuse(http.StatusBadRequest, "the reason is empty: go back, and say why you pause the route")
	}
	next := link("routes", "resumed", route)
	if pause {
		next = link("routes")
	}
	_, err := d.setPaused(r.Context(), route, pause, user, note)
	if err == nil {
		redirect(w, next)
	}
	return err
}

// setPaused pauses or resumes a route. changed is false if the route already was in that state.
func (d *Dashboard) setPaused(ctx context.Context, route string, paused bool, user User, note string) (changed bool, err error) {
	if route == "" {
		return false, refuse(http.StatusBadRequest, "the route is missing")
	}
	if err := checkNote(note); err != nil {
		return false, err
	}
	defer d.figures.forget(nil)
	if paused {
		return d.admin.Pause(ctx, route, user.Name, note)
	}
	s, err := d.status(ctx, d.config.Status)
	if err != nil {
		return false, err
	}
	if r := s.Route(route); r != nil && r.PausedBy == admin.PausedByAdopt {
		return false, refuse(http.StatusConflict, "the old relay still sends these messages: start route %s with postrider adopt --switch or --move", route)
	}
	return d.admin.Resume(ctx, route, user.Name, note)
}
