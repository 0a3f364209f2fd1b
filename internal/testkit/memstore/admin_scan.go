package memstore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/internal/text/topics"
)

// Scan returns the next messages of one shard of one route that match the filter. It implements
// admin.Reader.
func (a *Admin) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	w := admin.Window{Last: scan.After}
	fits, err := filterFunc(scan.Filter)
	if err != nil {
		return w, fmt.Errorf("memstore: list messages of route %q: %w", scan.Route, err)
	}
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	l, err := unrouted.NewLister(ctx, a.store.coverage(), scan)
	if l == nil {
		return w, err
	}
	c := cmp.Or(a.store.cursors[cursorKey{scan.Route, scan.Shard}], &cursor{})
	log := a.store.shards[scan.Shard]
	after, last := l.Narrow(&scan.Filter, scan.After, min(cmp.Or(scan.UpTo, math.MaxInt64), int64(len(log))))
	for n := after + 1; n <= last; n++ {
		row, p := &log[n-1], c.parked[n]
		if row.tx.state != txCommitted || p == nil && scan.Filter.ParkedOnly() && scan.Route != "" {
			continue
		}
		w.Last, w.Looked = n, w.Looked+1
		m, at := &row.message, admin.Ref{Route: scan.Route, Place: admin.Place{Shard: scan.Shard, Seq: n}}
		item := admin.Item{Ref: at, ID: m.ID, Topic: m.Topic, Key: m.Key, Type: m.Type, CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires}
		if p != nil {
			item.Expires, item.Standing = p.message.Expires, p.standing()
		} else if err := l.SetState(ctx, &item); err != nil {
			return w, err
		}
		if item.State != "" && fits(&item) {
			w.Items = append(w.Items, item)
		}
		if len(w.Items) == scan.Limit || w.Looked == scan.Look {
			w.More = true
			break
		}
	}
	return w, unrouted.SetFates(ctx, a.store.coverage(), scan, w.Items)
}

// ScanUnrouted returns the next messages of a shard that match no route. It implements
// admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	return a.Scan(ctx, scan)
}

// Tails returns the highest sequence number in use on each shard. It implements admin.TailReader.
func (a *Admin) Tails(context.Context, int) (map[int]int64, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	tails := map[int]int64{}
	for shard, log := range a.store.shards {
		tails[shard] = int64(len(log))
	}
	return tails, nil
}

func (p *parked) standing() admin.Standing {
	s := admin.Standing{
		State: p.state, Attempts: p.attempts, Error: p.err.Text(), Wait: p.err.Wait(), Class: p.class, ChangedAt: asStored(p.changedAt), Replay: p.message.Replay,
		Holds: p.holds(),
	}
	switch {
	case p.operatorSettled(): // it is due only to tell the relay what an operator did
	case p.dueAtOnce():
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
		if takes, err = topics.Matcher([]string{f.Topic}); err != nil {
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
