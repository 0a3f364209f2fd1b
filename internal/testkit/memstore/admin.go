package memstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/outbox"
)

// Admin lets operators read and change what a Store holds. It implements admin.Store. It is safe
// for concurrent use.
type Admin struct{ store *Store }

var _ admin.Store = (*Admin)(nil)

// NewAdmin returns an Admin for the store.
func NewAdmin(s *Store) *Admin { return &Admin{s} }

// Layout returns the number of shards, the names of the routes, their consumers' inbox retention,
// and the time. It implements admin.Reader.
func (a *Admin) Layout(ctx context.Context) (_ admin.Layout, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	now := time.Now()
	layout := admin.Layout{Shards: len(a.store.shards), Routes: a.store.routes(now), Now: now, InboxRetention: make(map[string]time.Duration)}
	for at, c := range a.store.cursors {
		if shortest, ok := layout.InboxRetention[at.route]; c.inboxRetention > 0 && (!ok || c.inboxRetention < shortest) {
			layout.InboxRetention[at.route] = c.inboxRetention
		}
	}
	layout.Names, err = routenames.Read(ctx, a.store.coverage())
	return layout, err
}

// routes returns the names of all known routes, sorted. The caller holds mu.
func (s *Store) routes(now time.Time) []string {
	names := slices.Collect(maps.Keys(s.paused))
	for at := range s.cursors {
		names = append(names, at.route)
	}
	for _, m := range s.members {
		if now.Before(m.expires) {
			names = append(names, m.routes...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Find returns the message references (shard and sequence number) of the messages with this id. It
// implements admin.Reader.
func (a *Admin) Find(_ context.Context, id uuid.UUID) (places []admin.Place, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	for shard, log := range a.store.shards {
		for i := range log {
			if log[i].message.ID == id && log[i].tx.state == txCommitted {
				places = append(places, admin.Place{Shard: shard, Seq: int64(i + 1)})
			}
		}
	}
	return places, nil
}

// Message returns the message with the given message reference, as an application enqueued it. The
// error wraps admin.ErrNotFound if there is no such message. It implements admin.Reader.
func (a *Admin) Message(_ context.Context, at admin.Place) (m outbox.Message, inLog bool, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	log := a.store.shards[at.Shard]
	if at.Seq < 1 || at.Seq > int64(len(log)) || log[at.Seq-1].tx.state != txCommitted {
		return m, false, fmt.Errorf("memstore: %w: %s", admin.ErrNotFound, at)
	}
	m = log[at.Seq-1].message
	m.Payload, m.Headers = slices.Clone(m.Payload), maps.Clone(m.Headers)
	return m, true, nil
}

// Contents reads the headers and payloads of messages. It implements admin.ContentReader.
func (a *Admin) Contents(ctx context.Context, items []admin.Item, _ int, each func(int64, map[string]string, []byte)) error {
	for i := range items {
		if m, inLog, _ := a.Message(ctx, items[i].Place); inLog { // the only error is ErrNotFound
			each(items[i].Seq, m.Headers, m.Payload)
		}
	}
	return nil
}

// MayAct returns true, because the store has no roles. It implements admin.Store.
func (*Admin) MayAct(context.Context) (bool, error) { return true, nil }

// Change applies an operator's action and writes its audit entry. It returns the sequence numbers
// of the messages that it changed. It implements admin.Changer.
func (a *Admin) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) (changed []int64, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	changed, err = a.store.operate(ctx, op)
	if err == nil && len(changed) > 0 {
		a.store.recordEntry(entry, int64(len(changed)))
		a.store.recordRoute(entry.ID, op.Route, int64(len(changed)))
		a.store.recordChanged(entry.ID, op, changed)
	}
	return changed, err
}

// recordEntry adds the entry. If the entry has an ID already, it raises the count instead. The
// caller holds mu.
func (s *Store) recordEntry(entry *admin.Entry, count int64) {
	entry.Count += count
	if entry.ID == 0 {
		entry.ID, entry.At = int64(len(s.audit)+1), time.Now()
		s.audit = append(s.audit, *entry)
	}
	s.audit[entry.ID-1].Count = entry.Count
}

// recordRoute adds to an entry's count of one route. It replaces the Counts, because callers of Audit
// may have the earlier ones. The caller holds mu.
func (s *Store) recordRoute(id int64, route string, count int64) {
	entry, routes := &s.audit[id-1], map[string]int64{}
	if entry.Counts != nil {
		maps.Copy(routes, entry.Counts.Routes)
	}
	routes[route] += count
	entry.Counts = &admin.Counts{Routes: routes}
}

// Audit returns the audit log of operators' actions, newest entry first. It implements
// admin.Auditor.
func (a *Admin) Audit(_ context.Context, before int64, limit int) (entries []admin.Entry, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	last := int64(len(a.store.audit))
	if before > 0 {
		last = min(last, before-1)
	}
	for id := last; id > 0 && len(entries) < limit; id-- {
		entries = append(entries, a.store.audit[id-1])
	}
	return entries, nil
}

// SetPaused pauses or resumes a route. changed is false if the route was already in that state. It
// implements admin.Router.
func (a *Admin) SetPaused(_ context.Context, route string, paused bool, entry *admin.Entry) (changed bool, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	if !a.store.setPaused(route, paused, pause{time.Now(), entry.By, entry.Note}) {
		return false, nil
	}
	a.store.recordEntry(entry, 0)
	return true, nil
}

// FreeName frees an earlier name of a route. It implements admin.Router.
func (a *Admin) FreeName(ctx context.Context, name string, entry *admin.Entry) (freed bool, err error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	if freed, err = routenames.Free(ctx, a.store.coverage(), name); freed {
		a.store.recordEntry(entry, 0)
	}
	return freed, err
}

// RemoveRoute deletes all stored state of a route. The error wraps admin.ErrServed if a relay
// serves the route, unless force is true. It implements admin.Router.
func (a *Admin) RemoveRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (removed admin.Removed, err error) {
	s := a.store
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if owner := s.servedBy(route, now); owner != "" && !force {
		return removed, fmt.Errorf("memstore: remove route %q: %w: %s", route, admin.ErrServed, owner)
	}
	if err := s.retire(ctx, route); err != nil {
		return removed, fmt.Errorf("memstore: remove route %q: %w", route, err)
	}
	for shard := range s.shards {
		at := cursorKey{route, shard}
		c := s.cursors[at]
		if c == nil {
			continue
		}
		pending, _, _ := c.pending(s.shards[shard])
		removed.Pending += pending
		removed.Parked += int64(len(c.parked))
		c.token++ // this fences the lease
		delete(s.cursors, at)
	}
	for topic, row := range s.schedules {
		if row.Route == route {
			row.Route = ""
			s.schedules[topic] = row
		}
	}
	delete(s.paused, route)
	s.recordEntry(entry, removed.Parked)
	s.wake()
	return removed, nil
}

// servedBy returns the owner of a relay that has a lease on the route or serves it. It returns ""
// if there is none.
func (s *Store) servedBy(route string, now time.Time) string {
	for at, c := range s.cursors {
		if at.route == route && c.owner != "" && now.Before(c.expires) {
			return c.owner
		}
	}
	for owner, m := range s.members {
		if now.Before(m.expires) && slices.Contains(m.routes, route) {
			return owner
		}
	}
	return ""
}
