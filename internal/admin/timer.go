package admin

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// Timer is the state of a timer: a message that waits outside the message tables until it is due. See
// outbox.Timer. It has no route and no Place, and its CreatedAt is when it was last scheduled.
//
// A Filter selects timers only if Timer is its only state. It cannot also have a Route, Places, a Cause
// or Dropped. The only action on timers is Discard, which deletes a timer permanently.
const Timer outbox.State = "timer"

func (f *Filter) selectsTimers() bool { return slices.Contains(f.States, Timer) }

// validateTimers rejects the fields that cannot select a timer.
func (f *Filter) validateTimers() error {
	switch {
	case !f.Only(Timer):
		return errors.New("the state timer cannot be combined with other states: select timers and messages separately")
	case f.Route != "":
		return errors.New("a timer has no route until it fires: leave out the route, and select by topic instead")
	case len(f.Places) > 0:
		return fmt.Errorf("a timer has no reference such as %s: name it by its ID, or by its key, topic and type", f.Places[0])
	case f.Cause != "":
		return errors.New("timers are not grouped by cause: select by a part of the error instead")
	case f.Dropped != "":
		return errors.New("a timer has no route that could drop it: leave out the filter for dropped messages")
	}
	return nil
}

// walk goes through the timers in the order of key, topic and type.
func (a timerSource) walk(ctx context.Context, f Filter, after *Ref, limit func() int, each visit) ([]NotFound, error) {
	fits, err := f.timerMatcher()
	if err != nil {
		return nil, err
	}
	q := timers.Query{IDs: f.IDs, Payloads: f.byContent(), Limit: limit()}
	if len(f.IDs) == 0 { // otherwise a timer with another key would count as missing
		q.Key, q.KeyPrefix = f.Key, f.KeyPrefix
	}
	if q.After, err = parseTimerPosition(after); err != nil {
		return nil, err
	}
	seen := map[uuid.UUID]bool{}
	for {
		rows, err := a.store.TimerTable().Scan(ctx, q)
		if err != nil {
			return nil, err
		}
		if len(rows) == 0 {
			break
		}
		want := limit()
		w := timerWindow(rows, fits, want)
		if len(f.IDs) > 0 {
			for i := range rows {
				seen[rows[i].ID] = true
			}
		}
		q.After = new(rows[w.Looked-1].Name())
		if !each(timerPosition(q.After), w) {
			return nil, errStopped
		}
		if len(w.Items) < want {
			q.Limit = min(4*q.Limit, window)
		} else { // the next scan reads the rest of the rows again
			q.Limit = max(q.Limit/4, want)
		}
	}
	if after != nil {
		return nil, nil
	}
	return missingTimers(f.IDs, seen)
}

// timerWindow looks at the rows until it has found enough.
func timerWindow(rows []timers.Timer, fits func(*timers.Timer) bool, enough int) Window {
	w := Window{More: true}
	for w.Looked < len(rows) && len(w.Items) < enough {
		t := &rows[w.Looked]
		w.Looked++
		if len(t.Payload)+len(t.Headers) > 0 {
			w.work += contentWork + len(t.Payload)/bytesPerWork
		}
		if fits(t) {
			w.Items = append(w.Items, timerItem(t))
		}
	}
	return w
}

// timerMatcher returns a function that applies the filter, apart from its IDs.
func (f *Filter) timerMatcher() (func(*timers.Timer) bool, error) {
	selectors := f.Topics
	if f.Topic != "" {
		selectors = []string{f.Topic}
	}
	takesTopic := func(string) bool { return true }
	if len(selectors) > 0 {
		var err error
		if takesTopic, err = topics.Selector(selectors); err != nil {
			return nil, err
		}
	}
	return func(t *timers.Timer) bool {
		switch {
		case f.Key != nil && t.Key != *f.Key:
			return false
		case f.Type != "" && t.Type != f.Type, !takesTopic(t.Topic):
			return false
		case t.CreatedAt.Before(f.Since), !f.Until.IsZero() && !t.CreatedAt.Before(f.Until):
			return false
		}
		return f.fits(new(timerItem(t))) && f.MatchContent(t.Headers, t.Payload)
	}, nil
}

func timerItem(t *timers.Timer) Item {
	m := Item{
		ID: t.ID, Topic: t.Topic, Key: t.Key, Type: t.Type, CreatedAt: t.CreatedAt, NotBefore: t.NotBefore, Expires: t.Expires,
		Standing: Standing{State: Timer, Error: t.Error, DueAt: t.NotBefore, Latest: t.Latest},
	}
	writable(&m.CreatedAt, &m.NotBefore, &m.Expires, &m.DueAt, &m.Latest)
	return m
}

func (m *Item) timerName() timers.Name { return timers.Name{Key: m.Key, Topic: m.Topic, Type: m.Type} }

// missingTimers returns the IDs that were not seen. The error is ErrNotFound if that is all of them.
func missingTimers(ids []uuid.UUID, seen map[uuid.UUID]bool) (missing []NotFound, err error) {
	for _, id := range ids {
		if !seen[id] {
			missing = append(missing, NotFound{id.String(), "no timer has this id (it has fired, was replaced or cancelled, or never existed)"})
		}
	}
	if len(ids) > 0 && len(seen) == 0 {
		return nil, noneOf(missing)
	}
	return missing, nil
}

// noMessageHas says why no message has the IDs. It points out those that a timer has.
func (a *Admin) noMessageHas(ctx context.Context, ids []uuid.UUID) (missing []NotFound) {
	if len(ids) == 0 {
		return nil
	}
	rows, _ := a.store.TimerTable().Scan(ctx, timers.Query{IDs: ids, Limit: len(ids)}) // an error costs only the hint
	for _, id := range ids {
		why := "no stored message has this id"
		if slices.ContainsFunc(rows, func(t timers.Timer) bool { return t.ID == id }) {
			why += ", but a timer does: select it with the state timer"
		}
		missing = append(missing, NotFound{id.String(), why})
	}
	return missing
}

// timerPositionPrefix begins the Route of a Ref that continues a list of timers. Key, topic and type follow.
const timerPositionPrefix = "timer"

func timerPosition(name *timers.Name) Ref {
	parts := []string{timerPositionPrefix}
	for _, text := range []string{name.Key, name.Topic, name.Type} {
		parts = append(parts, base64.RawURLEncoding.EncodeToString([]byte(text)))
	}
	return Ref{Route: strings.Join(parts, ":")}
}

// parseTimerPosition reads a result of timerPosition. It returns nil for nil.
func parseTimerPosition(r *Ref) (*timers.Name, error) {
	if r == nil {
		return nil, nil
	}
	invalid := fmt.Errorf("%w: this position is not from a list of timers: give the one that the previous page returned", ErrWrongState)
	parts := strings.Split(r.Route, ":")
	if len(parts) != 4 || parts[0] != timerPositionPrefix {
		return nil, invalid
	}
	var name timers.Name
	for i, into := range []*string{&name.Key, &name.Topic, &name.Type} {
		text, err := base64.RawURLEncoding.DecodeString(parts[i+1])
		if err != nil {
			return nil, invalid
		}
		*into = string(text)
	}
	return &name, nil
}

// readTimers returns the timers with an ID, and their payloads. key may be nil; it saves a full scan.
func (a *Admin) readTimers(ctx context.Context, id uuid.UUID, key *string) (all []timers.Timer, err error) {
	q := timers.Query{IDs: []uuid.UUID{id}, Key: key, Payloads: true, Limit: DefaultLimit}
	for {
		rows, err := a.store.TimerTable().Scan(ctx, q)
		if err != nil || len(rows) == 0 {
			return all, err
		}
		all = append(all, rows...)
		q.After = new(rows[len(rows)-1].Name())
	}
}

// showTimers is Show for an ID that no message has. notFound is the error that says so.
func (a *Admin) showTimers(ctx context.Context, id uuid.UUID, notFound error) (all []Detail, err error) {
	rows, err := a.readTimers(ctx, id, nil)
	switch {
	case errors.Is(err, timers.ErrDenied):
		return nil, fmt.Errorf("%w (timers were not checked: %s)", notFound, timers.ErrDenied.Error())
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return nil, notFound
	}
	for i := range rows {
		item := timerItem(&rows[i])
		d := Detail{Message: rows[i].Message, Timer: &item.Standing, Routes: []RouteStanding{}}
		writable(&d.Message.CreatedAt, &d.Message.NotBefore, &d.Message.Expires)
		all = append(all, d)
	}
	return all, nil
}

// preview leaves out the timers that have fired or were replaced.
func (a timerSource) preview(ctx context.Context, items []*Item, around string) error {
	for _, m := range items {
		rows, err := a.readTimers(ctx, m.ID, &m.Key)
		for i := range rows {
			if rows[i].Name() == m.timerName() {
				m.Preview = preview(rows[i].Payload, around)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
