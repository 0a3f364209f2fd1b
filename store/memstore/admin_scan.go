package memstore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Scan returns the next messages of one shard of one route that match the filter. It implements
// admin.Reader.
func (a *Admin) Scan(_ context.Context, scan admin.Scan) (admin.Window, error) {
	w := admin.Window{Last: scan.After}
	fits, err := filterFunc(scan.Filter)
	if err != nil {
		return w, fmt.Errorf("memstore: list messages of route %q: %w", scan.Route, err)
	}
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	c := a.store.cursors[cursorKey{scan.Route, scan.Shard}]
	if scan.Route == "" {
		c = &cursor{}
	}
	if c == nil {
		return w, nil // the route has not begun with this shard
	}
	log := a.store.shards[scan.Shard]
	last := min(cmp.Or(scan.UpTo, math.MaxInt64), int64(len(log)))
	for n := scan.After + 1; n <= last; n++ {
		row, p := &log[n-1], c.parked[n]
		if row.tx.state != txCommitted || p == nil && scan.Filter.ParkedOnly() {
			continue
		}
		w.Last, w.Looked = n, w.Looked+1
		var item admin.Item
		if at := (admin.Ref{Route: scan.Route, Place: admin.Place{Shard: scan.Shard, Seq: n}}); scan.Route == "" {
			item = a.unroutedItem(row, at)
		} else {
			item = c.item(row, p, at)
		}
		if item.State != "" && fits(&item) {
			w.Items = append(w.Items, item)
		}
		if len(w.Items) == scan.Limit || w.Looked == scan.Look {
			w.More = true
			break
		}
	}
	return w, nil
}

// ScanUnrouted returns the next messages of a shard that no route takes. It implements
// admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	return a.Scan(ctx, scan)
}

// Tails returns the highest number in use, by shard. It implements admin.TailReader.
func (a *Admin) Tails(context.Context, int) (map[int]int64, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	tails := map[int]int64{}
	for shard, log := range a.store.shards {
		tails[shard] = int64(len(log))
	}
	return tails, nil
}

// unroutedItem describes a message that no route takes. If a route takes it, the item has no state.
func (a *Admin) unroutedItem(row *row, at admin.Ref) admin.Item {
	for key, c := range a.store.cursors {
		if key.shard == at.Shard && c.item(row, c.parked[at.Seq], at).State != "" {
			return admin.Item{}
		}
	}
	item := (&cursor{started: at.Seq}).item(row, nil, at)
	item.State = admin.NoRoute
	return item
}

// item describes a message on the route. p is nil if the message is not parked. If the route does
// not take the message, the item has no state.
func (c *cursor) item(row *row, p *parked, at admin.Ref) admin.Item {
	m := &row.message
	item := admin.Item{Ref: at, ID: m.ID, Topic: m.Topic, Key: m.Key, Type: m.Type, CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires}
	switch {
	case p != nil:
		item.Expires = p.message.Expires
		item.Standing = p.standing()
	case at.Seq <= c.started || !c.takesTopic(m.Topic):
	case at.Seq > c.pos || c.unsettled.Has(at.Seq):
		item.State = outbox.StatePending
	case at.Seq > c.topicsFrom:
		item.State = outbox.StateSent
	default:
		item.State = admin.Unknown
	}
	return item
}

func (p *parked) standing() admin.Standing {
	s := admin.Standing{
		State: p.state, Attempts: p.attempts, Error: p.err, ChangedAt: asStored(p.changedAt), Replay: p.message.Replay,
		Holds: p.state == outbox.StateFailed && p.blocksParked(),
	}
	switch {
	case p.operatorSettled(): // it is due only to tell the relay what an operator did
	case p.due.Equal(atOnce):
		s.DueAt = s.ChangedAt
	default:
		s.DueAt = asStored(p.due)
	}
	return s
}

// filterFunc returns a function that reports whether a message matches the filter.
func filterFunc(f admin.Filter) (func(*admin.Item) bool, error) {
	takes := func(string) bool { return true }
	if f.Topic != "" {
		var err error
		if takes, err = relay.Matcher([]string{f.Topic}); err != nil {
			return nil, err
		}
	}
	within := func(at time.Time) bool {
		return (f.Since.IsZero() || !at.Before(f.Since)) && (f.Until.IsZero() || at.Before(f.Until))
	}
	return func(i *admin.Item) bool {
		return (len(f.States) == 0 || slices.Contains(f.States, i.State)) && takes(i.Topic) && (f.Key == nil || *f.Key == i.Key) &&
			(f.Type == "" || f.Type == i.Type) && within(i.CreatedAt)
	}, nil
}
