package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/routenames"
)

// A store knows a renamed route only by the name under which it is stored. This file translates between that and the
// names that operators use.

const (
	actionRemove   = "remove"
	actionFreeName = "free-name"
)

// WithCurrentNames returns a Store that takes any name of a route, and returns its current one. New applies it, and
// applying it twice changes nothing.
func WithCurrentNames(store Store) Store { return &namedStore{Store: store} }

// namedStore uses the names of the last Layout or Status. Each operation of Admin on a route begins with one of them.
type namedStore struct {
	Store
	last atomic.Pointer[routenames.Names]
}

func (s *namedStore) names(ctx context.Context) (routenames.Names, error) {
	if s.last.Load() == nil {
		if _, err := s.Layout(ctx); err != nil {
			return routenames.Names{}, err
		}
	}
	return *s.last.Load(), nil
}

// takeNames remembers the names, and clears them in a result, so that nobody translates it again.
func (s *namedStore) takeNames(of *routenames.Names) routenames.Names {
	names := *of
	s.last.Store(&names)
	*of = routenames.Names{}
	return names
}

func (s *namedStore) Layout(ctx context.Context) (Layout, error) {
	layout, err := s.Store.Layout(ctx)
	if err != nil {
		return layout, err
	}
	names := s.takeNames(&layout.Names)
	if names.Recorded() == nil {
		return layout, nil
	}
	layout.Routes = slices.DeleteFunc(layout.Routes, names.IsAlias)
	for i, stored := range layout.Routes {
		layout.Routes[i] = names.Current(stored)
	}
	slices.Sort(layout.Routes)
	layout.InboxRetention = byCurrentName(names, layout.InboxRetention)
	layout.Renamed, layout.Inboxes = map[string]string{}, map[string][]string{}
	for _, stored := range names.Recorded() {
		current := names.Current(stored)
		layout.Inboxes[current] = append([]string{stored}, names.Inboxes(stored)...)
		for _, earlier := range names.Earlier(stored) {
			layout.Renamed[earlier] = current
		}
	}
	return layout, nil
}

func byCurrentName[T any](names routenames.Names, byStored map[string]T) map[string]T {
	if byStored == nil {
		return nil
	}
	all := make(map[string]T, len(byStored))
	for stored, value := range byStored {
		all[names.Current(stored)] = value
	}
	return all
}

func (s *namedStore) Status(ctx context.Context, o StatusOptions) (Status, error) {
	status, err := s.Store.Status(ctx, o)
	if err != nil {
		return status, err
	}
	if names := s.takeNames(&status.Names); names.Recorded() != nil {
		status.useCurrentNames(names)
	}
	return status, nil
}

func (s *Status) useCurrentNames(names routenames.Names) {
	// An older relay that waits to move a route lists its new name.
	s.Routes = slices.DeleteFunc(s.Routes, func(r RouteStatus) bool { return names.IsAlias(r.Name) })
	for i := range s.Routes {
		r := &s.Routes[i]
		for _, relay := range s.Relays {
			hasAlias := slices.ContainsFunc(r.servedAs, func(as servedAs) bool { return as.relay == relay.Owner })
			if !hasAlias && slices.Contains(relay.Routes, r.Name) {
				r.servedAs = append(r.servedAs, servedAs{relay.Owner, r.Name})
			}
		}
		r.Name, r.EarlierNames = names.Current(r.Name), names.Earlier(r.Name)
		r.renameHandler()
	}
	slices.SortFunc(s.Routes, func(a, b RouteStatus) int { return cmp.Compare(a.Name, b.Name) })
	for _, relay := range s.Relays {
		for i, stored := range relay.Routes {
			relay.Routes[i] = names.Current(stored)
		}
	}
	rename(names, s.Backlogs, func(b *storage.Backlog) *string { return &b.Route })
	rename(names, s.Unrouted, func(u *Unrouted) *string { return &u.Route })
	rename(names, s.Log, func(p *Damage) *string { return &p.Route })
	rename(names, s.Found, func(f *Finding) *string { return &f.Route })
}

// renameHandler gives a renamed handler one destination, whichever of its names each worker has.
func (r *RouteStatus) renameHandler() {
	rename := func(to *string) {
		if name, isHandler := strings.CutPrefix(*to, "handler:"); isHandler && slices.Contains(r.EarlierNames, name) {
			*to = "handler:" + r.Name
		}
	}
	for i := range r.Shards {
		rename(&r.Shards[i].To)
	}
	for i := range r.Traffic {
		rename(&r.Traffic[i].To)
	}
	for i := range r.Destinations {
		rename(&r.Destinations[i])
	}
	slices.Sort(r.Destinations)
	r.Destinations = slices.Compact(r.Destinations)
}

// servedAs is the name that a relay has for a route.
type servedAs struct{ relay, name string }

// rename replaces the stored name in each element of a list.
func rename[T any](names routenames.Names, list []T, route func(*T) *string) {
	for i := range list {
		name := route(&list[i])
		*name = names.Current(*name)
	}
}

func renameEntries(names routenames.Names, entries []Entry) {
	for i := range entries {
		e := &entries[i]
		if e.Action == actionRemove {
			e.Route = names.Current(e.Route)
		}
		if e.Counts != nil {
			counts := *e.Counts
			counts.Routes = byCurrentName(names, counts.Routes)
			e.Counts = &counts
		}
	}
}

func (s *namedStore) Scan(ctx context.Context, scan Scan) (Window, error) {
	names, err := s.names(ctx)
	if err != nil {
		return Window{}, err
	}
	scan.Route = names.Stored(scan.Route)
	w, err := s.Store.Scan(ctx, scan)
	rename(names, w.Items, func(m *Item) *string { return &m.Route })
	return w, err
}

func (s *namedStore) Contents(ctx context.Context, items []Item, most int, each func(int64, map[string]string, []byte)) error {
	names, err := s.names(ctx)
	if err != nil {
		return err
	}
	items = slices.Clone(items)
	for i := range items {
		items[i].Route = names.Stored(items[i].Route)
	}
	return s.Store.Contents(ctx, items, most, each)
}

func (s *namedStore) BlockedKeys(ctx context.Context, route string, keys []string, limit int) (BlockedKeys, error) {
	names, err := s.names(ctx)
	if err != nil {
		return BlockedKeys{}, err
	}
	all, err := s.Store.BlockedKeys(ctx, names.Stored(route), keys, limit)
	for i := range all.Keys {
		k := &all.Keys[i]
		k.Route = names.Current(k.Route)
		if k.Head != nil {
			k.Head.Route = k.Route
		}
	}
	return all, err
}

func (s *namedStore) History(ctx context.Context, at Place, id uuid.UUID) (History, error) {
	names, err := s.names(ctx)
	if err != nil {
		return History{}, err
	}
	h, err := s.Store.History(ctx, at, id)
	rename(names, h.Attempts, func(a *Attempt) *string { return &a.Route })
	rename(names, h.Receipts, func(r *Receipt) *string { return &r.Route })
	renameEntries(names, h.Actions)
	return h, err
}

func (s *namedStore) Audit(ctx context.Context, before int64, limit int) ([]Entry, error) {
	names, err := s.names(ctx)
	if err != nil {
		return nil, err
	}
	entries, err := s.Store.Audit(ctx, before, limit)
	renameEntries(names, entries)
	return entries, err
}

func (s *namedStore) Changed(ctx context.Context, entry int64, after Ref, limit int) ([]Ref, error) {
	names, err := s.names(ctx)
	if err != nil {
		return nil, err
	}
	after.Route = names.Stored(after.Route)
	refs, err := s.Store.Changed(ctx, entry, after, limit)
	rename(names, refs, func(r *Ref) *string { return &r.Route })
	return refs, err
}

// onRoute makes a call with the stored name of a route.
func onRoute[T any](ctx context.Context, s *namedStore, route string, call func(stored string) (T, error)) (none T, err error) {
	names, err := s.names(ctx)
	if err != nil {
		return none, err
	}
	return call(names.Stored(route))
}

func (s *namedStore) Change(ctx context.Context, op Operation, entry *Entry) ([]int64, error) {
	return onRoute(ctx, s, op.Route, func(stored string) ([]int64, error) {
		op.Route = stored
		return s.Store.Change(ctx, op, entry)
	})
}

func (s *namedStore) SetPaused(ctx context.Context, route string, paused bool, entry *Entry) (bool, error) {
	return onRoute(ctx, s, route, func(stored string) (bool, error) { return s.Store.SetPaused(ctx, stored, paused, entry) })
}

func (s *namedStore) RemoveRoute(ctx context.Context, route string, force bool, entry *Entry) (Removed, error) {
	return onRoute(ctx, s, route, func(stored string) (Removed, error) {
		entry.Route = stored // relays look for it in the audit
		return s.Store.RemoveRoute(ctx, stored, force, entry)
	})
}

func (s *namedStore) TopicHistory(ctx context.Context, route string) (contract.TopicHistory, error) {
	return onRoute(ctx, s, route, func(stored string) (contract.TopicHistory, error) { return s.Store.TopicHistory(ctx, stored) })
}

func (s *namedStore) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	return onRoute(ctx, s, route, func(stored string) (time.Time, error) { return s.Store.RevokedUntil(ctx, stored, shard) })
}

// freeName frees an earlier name of the route that is now called current.
func (a *Admin) freeName(ctx context.Context, name, current string, force bool, entry *Entry) (Removed, error) {
	status, err := a.store.Status(ctx, StatusOptions{RoutesOnly: true})
	if err != nil {
		return Removed{}, err
	}
	if r := status.Route(current); r != nil && !force {
		// At its next start, such a relay would begin a new route, and send everything again.
		if i := slices.IndexFunc(r.servedAs, func(as servedAs) bool { return as.name == name }); i >= 0 {
			return Removed{}, fmt.Errorf("free the name %s of route %s: %w under that name: %s", name, current, ErrServed, r.servedAs[i].relay)
		}
	}
	freed, err := a.store.FreeName(ctx, name, entry)
	if err == nil && !freed {
		err = fmt.Errorf("%w: %q is no longer an earlier name of %q", ErrNoRoute, name, current)
	}
	if err != nil {
		return Removed{}, err
	}
	return Removed{FreedFrom: current}, nil
}
