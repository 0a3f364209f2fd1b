package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"unique"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// timerChanged says why a discard has left a timer alone.
const timerChanged = "it has fired, or was replaced or cancelled, since it was counted"

// foundTimer is a timer that a dry run has matched. A replacement may have the same ID, but not the same time.
type foundTimer struct {
	key       string
	kind      unique.Handle[timerKind]
	id        uuid.UUID
	scheduled int64 // Unix microseconds
}

// timerKind is shared by many timers.
type timerKind struct{ topic, eventType string }

func newFoundTimer(m *Item) foundTimer {
	return foundTimer{m.Key, unique.Make(timerKind{m.Topic, m.Type}), m.ID, m.CreatedAt.UnixMicro()}
}

// item returns what is known about a timer that is no longer stored.
func (f foundTimer) item() Item {
	kind := f.kind.Value()
	return Item{
		ID: f.id, Key: f.key, Topic: kind.topic, Type: kind.eventType, CreatedAt: time.UnixMicro(f.scheduled).UTC(),
		Standing: Standing{State: Timer},
	}
}

// compareName sorts as the stores do.
func (f foundTimer) compareName(m *Item) int {
	kind := f.kind.Value()
	return cmp.Or(cmp.Compare(f.key, m.Key), cmp.Compare(kind.topic, m.Topic), cmp.Compare(kind.eventType, m.Type))
}

func (timerSource) takes(action Action) ([]outbox.State, error) {
	if action != Discard {
		return nil, fmt.Errorf("%w: %s does not work on timers: they fire when they are due, and can only be discarded", ErrWrongState, action)
	}
	return []outbox.State{Timer}, nil
}

// timerDiscard is the change of timers.
type timerDiscard struct {
	*actionRun
	admin   *Admin
	awaited []foundTimer // those of Request.Among that the walk has not reached yet
}

func (a timerSource) begin(run *actionRun) change {
	d := &timerDiscard{actionRun: run, admin: a.Admin}
	if among := run.request.Among; among != nil {
		d.awaited = among.timers
	}
	return d
}

func (d *timerDiscard) apply(ctx context.Context, _ Ref, items []Item) error {
	r, result := d.request, d.result
	if r.Among != nil {
		items = d.keepCounted(items)
	}
	result.Matched += int64(len(items))
	deleted, err := d.delete(ctx, items)
	if err != nil {
		return err
	}
	result.Counts.detach()
	for i := range items {
		t := Touched{Item: items[i]}
		switch {
		case r.DryRun:
			result.Found.timers = append(result.Found.timers, newFoundTimer(&t.Item))
		case deleted[t.timerName()]:
			t.Changed = true
			result.Changed++
		default:
			t.Left = timerChanged
		}
		d.report(t)
	}
	return nil
}

// keepCounted returns the items that the dry run found. It reports the counted timers that it passes.
func (d *timerDiscard) keepCounted(items []Item) (kept []Item) {
	for i := range items {
		m := &items[i]
		for len(d.awaited) > 0 && d.awaited[0].compareName(m) < 0 {
			d.skipAwaited()
		}
		if len(d.awaited) > 0 && d.awaited[0] == newFoundTimer(m) {
			kept, d.awaited = append(kept, *m), d.awaited[1:]
		}
	}
	return kept
}

// skipAwaited reports the next counted timer as skipped.
func (d *timerDiscard) skipAwaited() {
	d.result.Matched++
	d.report(Touched{Item: d.awaited[0].item(), Left: timerChanged})
	d.awaited = d.awaited[1:]
}

// finish reports the counted timers that the whole walk has not found again.
func (d *timerDiscard) finish(_ context.Context, err error) error {
	for err == nil && len(d.awaited) > 0 {
		d.skipAwaited()
	}
	return err
}

// delete returns the names of the timers that it has deleted.
func (d *timerDiscard) delete(ctx context.Context, items []Item) (map[timers.Name]bool, error) {
	if d.request.DryRun || len(items) == 0 {
		return nil, nil
	}
	d.recordKey(items)
	list := make([]timers.Timer, len(items))
	for i, m := range items {
		list[i].ID, list[i].Key, list[i].Topic, list[i].Type = m.ID, m.Key, m.Topic, m.Type
	}
	names, err := d.admin.store.TimerTable().Delete(ctx, list, d.entry)
	deleted := map[timers.Name]bool{}
	for _, name := range names {
		deleted[name] = true
	}
	return deleted, err
}

// recordKey adds the key to the audit's filter if that names the IDs of one key's timers. Nothing else
// connects a deleted timer's ID with its key, and an erasure of that key must find the entry.
func (d *timerDiscard) recordKey(items []Item) {
	f := d.entry.Filter
	hasAll := d.entry.ID == 0 && len(f.IDs) > 0 && len(f.IDs) <= MaxOperation
	oneKey := !slices.ContainsFunc(items, func(m Item) bool { return m.Key != items[0].Key })
	if hasAll && oneKey {
		f.Key = new(items[0].Key)
	}
}
