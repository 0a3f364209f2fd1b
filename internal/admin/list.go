package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/topics"
)

// Defaults and limits of Query.
const (
	DefaultLimit = 50
	MaxLimit     = 10_000
	// DefaultLook is the default of Query.Look.
	DefaultLook = 2_000_000
	// window is the maximum number of messages that one statement looks at.
	window = 20_000
)

// Query asks for one page of a list of messages. The zero value asks for the first page of
// all messages.
type Query struct {
	// Filter selects the messages. The default is all messages.
	Filter Filter
	// After is Page.Next of the previous page. The default is nil: the first page.
	After *Ref
	// Limit is the maximum number of messages on the page, at most MaxLimit. The default is
	// DefaultLimit, 50.
	Limit int
	// Look is the approximate maximum number of messages that List examines. After that the page
	// ends, even if it is not full. The default is DefaultLook, 2,000,000. Reading a message for
	// Filter.Header or Filter.Payload counts as 20 messages, and one more for each 128 bytes.
	Look int
}

// Page is one page of a list, in the order of route, shard and sequence number. Timers are in the
// order of key, topic and type.
type Page struct {
	Messages []Item `json:"messages"`
	// Next says where the next page begins. It is nil on the last page. For timers it is opaque.
	Next *Ref `json:"next"`
	// Looked is the number of messages that List has examined.
	Looked int `json:"looked_at"`
	// NotFound lists the messages that the filter names and that do not exist.
	NotFound []NotFound `json:"not_found,omitempty"`
}

// NotFound is a message that was named and does not exist.
type NotFound struct {
	// Message is the message's ID or message reference.
	Message string `json:"message"`
	// Why is the human-readable reason why it was not found.
	Why string `json:"why"`
}

// List returns one page of the matching messages. If you read all pages, you see each message
// once, provided that it exists throughout and keeps its state. After a reshard, later pages may
// repeat messages that have moved. The error is ErrNoRoute if the store does not know the filter's
// route. It is ErrNotFound if the filter names messages and none of them exists.
func (a *Admin) List(ctx context.Context, q Query) (Page, error) {
	if err := q.Filter.Validate(); err != nil {
		return Page{}, err
	}
	if q.Look <= 0 {
		q.Look = DefaultLook
	}
	limit, work := pageSize(q.Limit), 0
	page := Page{Messages: []Item{}}
	room := func() int { return limit - len(page.Messages) }
	missing, err := a.sourceOf(q.Filter.States...).walk(ctx, q.Filter, q.After, room, func(end Ref, w Window) bool {
		page.Messages = append(page.Messages, w.Items...)
		page.Looked, work = page.Looked+w.Looked, work+w.Looked+w.work
		page.Next = &end
		return len(page.Messages) < limit && work < q.Look
	})
	if errors.Is(err, errStopped) {
		return page, nil
	}
	page.Next, page.NotFound = nil, missing
	return page, err
}

// pageSize applies the default and the maximum to a limit.
func pageSize(limit int) int {
	if limit <= 0 {
		return DefaultLimit
	}
	return min(limit, MaxLimit)
}

var errStopped = errors.New("stopped")

// walk goes through the messages in the order of route, shard and sequence number.
func (a messageSource) walk(ctx context.Context, f Filter, after *Ref, limit func() int, each visit) ([]NotFound, error) {
	layout, routes, err := a.routesOf(ctx, &f)
	if err != nil {
		return nil, err
	}
	if len(f.IDs) > 0 || len(f.Places) > 0 {
		return a.walkPlaces(ctx, f, layout, routes, after, each)
	}
	if f.byError() && len(f.States) == 0 { // spares the sent messages, which have no error
		f.States = statesWithErrors
	}
	look := limit() // grows while few messages fit
	first, end := 0, layout.Shards
	if f.Key != nil && *f.Key != "" { // all messages of a key are on one shard
		first = stored.Shard(*f.Key, layout.Shards)
		end = first + 1
	}
	for _, route := range routes {
		for shard := first; shard < end; shard++ {
			var from int64
			if after != nil {
				if compareRoutes(route, after.Route) < 0 || route == after.Route && shard < after.Shard {
					continue
				}
				if route == after.Route && shard == after.Shard {
					from = after.Seq
				}
			}
			for more := true; more; {
				want := limit()
				w, err := a.scan(ctx, Scan{Route: route, Shard: shard, After: from, Filter: f, Look: look, Limit: want})
				if err != nil {
					return nil, err
				}
				if !each(Ref{route, Place{shard, w.Last}}, w) {
					return nil, errStopped
				}
				if w.More && len(w.Items) < want {
					look = min(4*look, window)
				}
				if f.byAdmin() && len(w.Items) == want { // the next scan reads the rest of the window again
					look = max(look/4, want)
				}
				if w.work > 0 { // sift would leave most of a larger window unread
					look = min(look, windowWork/contentWork*3/4)
				}
				from, more = w.Last, w.More
			}
		}
	}
	return nil, nil
}

// scan is the store's Scan with the whole filter.
func (a *Admin) scan(ctx context.Context, s Scan) (Window, error) {
	want, f := s.Limit, &s.Filter
	if _, escaped := topics.Unescape(f.Topic); escaped { // stores know only patterns
		f.Topic, f.Topics = "", []string{f.Topic}
	}
	if f.byAdmin() {
		s.Limit = s.Look
	}
	w, err := a.scanStore(ctx, s)
	if err != nil {
		return w, err
	}
	for i := range w.Items {
		w.Items[i].setQueued()
	}
	w.Items = slices.DeleteFunc(w.Items, func(m Item) bool { return !f.fits(&m) })
	if len(f.Topics) > 0 {
		matches, err := topics.Selector(f.Topics)
		if err != nil {
			return Window{}, err
		}
		w.Items = slices.DeleteFunc(w.Items, func(m Item) bool { return !matches(m.Topic) })
	}
	read, err := a.sift(ctx, f, w.Items, want)
	if w.Items, w.work = read.kept, read.work; len(read.unread) > 0 {
		w.Last, w.More, w.Looked = read.unread[0].Seq-1, true, w.Looked-len(read.unread)
	}
	if len(w.Items) > want {
		w.Items, w.Last, w.More = w.Items[:want], w.Items[want-1].Seq, true
	}
	for i := range w.Items {
		m := &w.Items[i]
		writable(&m.CreatedAt, &m.NotBefore, &m.Expires, &m.DueAt, &m.ChangedAt)
	}
	return w, err
}

// writable replaces times that JSON cannot hold by the nearest possible time. JSON has the
// years 0 to 9999 (RFC 3339). Databases have more.
func writable(times ...*time.Time) {
	for _, t := range times {
		switch year := t.Year(); {
		case year > 9999:
			*t = time.Date(9999, 12, 31, 23, 59, 59, 999_999_000, time.UTC)
		case year < 0:
			*t = time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)
		}
	}
}

// walkPlaces goes through the messages that the filter names. It has no windows.
func (a *Admin) walkPlaces(ctx context.Context, f Filter, layout Layout, routes []string, after *Ref, each visit) ([]NotFound, error) {
	places, missing, err := a.places(ctx, f, layout)
	if err != nil {
		return nil, err
	}
	listed := make(map[Place]bool)
	for _, route := range routes {
		for _, p := range places {
			ref := Ref{route, p}
			if after != nil && compare(ref, *after) <= 0 {
				continue
			}
			w, err := a.scan(ctx, Scan{Route: route, Shard: p.Shard, After: p.Seq - 1, UpTo: p.Seq, Filter: f, Look: 1, Limit: 1})
			if err != nil {
				return nil, err
			}
			listed[p] = listed[p] || len(w.Items) > 0
			if !each(ref, w) {
				return nil, errStopped
			}
		}
	}
	if after != nil {
		return nil, nil
	}
	there := 0
	for _, p := range places {
		if !listed[p] { // the message does not fit the filter, or does not exist
			_, _, err := a.store.Message(ctx, p)
			if errors.Is(err, ErrNotFound) {
				missing = append(missing, NotFound{p.String(), layout.gone()})
				continue
			}
			if err != nil {
				return nil, err
			}
		}
		there++
	}
	if there == 0 {
		return nil, noneOf(missing)
	}
	return missing, nil
}

// gone says why a place may be empty. The store no longer knows which of these reasons is
// the right one.
func (l *Layout) gone() string {
	why := "no stored message has this reference (retention has deleted it, its transaction was rolled back, or it never existed)"
	if l.UnrecordedSplit {
		why += ". If the reference is from before a reshard by version 0.7 or earlier, the message may have moved: use its ID"
	}
	return why
}

func compare(a, b Ref) int {
	return cmp.Or(compareRoutes(a.Route, b.Route), cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Seq, b.Seq))
}

// noneOf returns ErrNotFound with everything that was named.
func noneOf(missing []NotFound) error {
	all := make([]string, len(missing))
	for i, m := range missing {
		all[i] = m.Message + ": " + m.Why
	}
	return fmt.Errorf("%w: %s", ErrNotFound, strings.Join(all, "; "))
}

// places returns the present places of what the filter names, sorted and without duplicates. Some of
// them may be empty. missing lists what certainly does not exist. The error is ErrNotFound
// if no place is left.
func (a *Admin) places(ctx context.Context, f Filter, layout Layout) (there []Place, missing []NotFound, err error) {
	for _, p := range f.Places {
		if p.Shard < 0 || p.Shard >= layout.Shards {
			missing = append(missing, NotFound{p.String(), fmt.Sprintf("there are only %d shards, numbered from 0", layout.Shards)})
			continue
		}
		if p, err = a.Locate(ctx, &layout, p); err != nil {
			return nil, nil, err
		}
		there = append(there, p)
	}
	var unknown []uuid.UUID
	for _, id := range f.IDs {
		found, err := a.store.Find(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		if len(found) == 0 {
			unknown = append(unknown, id)
		}
		there = append(there, found...)
	}
	missing = append(missing, a.noMessageHas(ctx, unknown)...)
	if len(there) == 0 {
		return nil, nil, noneOf(missing)
	}
	slices.SortFunc(there, func(x, y Place) int { return compare(Ref{Place: x}, Ref{Place: y}) })
	return slices.Compact(there), missing, nil
}

// routes returns the named route, or all routes if name is empty.
func (a *Admin) routes(ctx context.Context, name string) (Layout, []string, error) {
	layout, err := a.store.Layout(ctx)
	if err != nil {
		return Layout{}, nil, err
	}
	if name == "" {
		return layout, layout.Routes, nil
	}
	if name = layout.Current(name); !slices.Contains(layout.Routes, name) {
		return Layout{}, nil, noRoute(name, layout.Routes)
	}
	return layout, []string{name}, nil
}

func noRoute(name string, known []string) error {
	if len(known) == 0 {
		return fmt.Errorf("%w: %q (no relay has served a route yet)", ErrNoRoute, name)
	}
	return fmt.Errorf("%w: %q (known routes: %q)", ErrNoRoute, name, known)
}

// Layout returns the number of shards, the routes that the store knows, and the time by the
// store's clock.
func (a *Admin) Layout(ctx context.Context) (Layout, error) { return a.store.Layout(ctx) }

// Status returns the state of the store and its routes.
func (a *Admin) Status(ctx context.Context, o StatusOptions) (Status, error) {
	s, err := a.store.Status(ctx, o)
	s.setBacklogs(o)
	if err == nil && !o.RoutesOnly {
		a.findMissingFunctions(ctx, &s)
	}
	return s, err
}

// Age returns the time from at to now. Both must come from the same clock. It returns 0 if
// at is zero or in the future.
func Age(at, now time.Time) time.Duration {
	if at.IsZero() {
		return 0
	}
	return max(now.Sub(at), 0)
}
