package erasure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// Timers is the timers that fit a filter. An erasure deletes them.
//
// Find them before the messages. A timer that fires in between is then in both sets, instead of in neither.
type Timers struct {
	// Deleted counts those that Plan.Run has deleted.
	Deleted int64

	store   admin.Store
	filter  admin.Filter
	layout  admin.Layout // from before the search
	counted map[timers.Name]uuid.UUID
	byTopic map[string]int // the counted ones, and from Plan.Run on the deleted ones
}

// deleteAttempts limits how often an erasure follows a timer that applications keep replacing.
const deleteAttempts = 10

// errReplaced means that a timer was replaced before each attempt to delete it.
var errReplaced = errors.New("an application keeps replacing a selected timer: stop it from scheduling that timer")

// FindTimers finds the timers that fit the filter, whatever states it names. It changes nothing.
func FindTimers(ctx context.Context, store admin.Store, layout admin.Layout, f admin.Filter) (*Timers, error) {
	onlyReferences := len(f.Places) > 0 && len(f.IDs) == 0
	f.States, f.Places = []outbox.State{admin.Timer}, nil
	t := &Timers{store: store, filter: f, layout: layout, counted: map[timers.Name]uuid.UUID{}, byTopic: map[string]int{}}
	if onlyReferences {
		return t, nil
	}
	err := t.list(ctx, f, func(name timers.Name, id uuid.UUID) {
		t.counted[name] = id
		t.byTopic[name.Topic]++
	})
	if err != nil {
		return nil, fmt.Errorf("find the timers: %w", err)
	}
	return t, nil
}

// Count returns the number of timers.
func (t *Timers) Count() int { return len(t.counted) }

func (t *Timers) list(ctx context.Context, f admin.Filter, each func(timers.Name, uuid.UUID)) error {
	q := admin.Query{Filter: f, Limit: admin.MaxLimit}
	for {
		page, err := admin.New(t.store).List(ctx, q)
		if errors.Is(err, admin.ErrNotFound) { // the IDs are those of messages
			return nil
		}
		for _, m := range page.Messages {
			each(timers.Name{Key: m.Key, Topic: m.Topic, Type: m.Type}, m.ID)
		}
		if err != nil || page.Next == nil {
			return err
		}
		q.After = page.Next
	}
}

// Include makes Run delete the timers before it erases the messages. Call it after Narrow.
func (p *Plan) Include(t *Timers) { p.timers = t }

func (t *Timers) hasID(id uuid.UUID) bool {
	for _, counted := range t.counted {
		if counted == id {
			return true
		}
	}
	return false
}

// checkDeletable fails if the role may read the timers, but not delete them. It tries one that does not exist.
func (t *Timers) checkDeletable(ctx context.Context, entry *admin.Entry) error {
	if t.Count() == 0 {
		return nil
	}
	absent := timers.Timer{Timer: outbox.Timer{Message: outbox.Message{ID: uuid.New()}}}
	_, err := t.store.TimerTable().Delete(ctx, []timers.Timer{absent}, entry)
	return err
}

// eraseTimers deletes the timers, and adds the messages of those that have fired to the plan.
func (p *Plan) eraseTimers(ctx context.Context, o *Options, entry *admin.Entry) error {
	t := p.timers
	if t.Count() == 0 {
		return nil
	}
	clear(t.byTopic)
	missed, err := t.delete(ctx, t.counted, o, entry)
	if err == nil {
		err = t.deleteReplacements(ctx, missed, o, entry)
	}
	if err != nil && !errors.Is(err, errReplaced) {
		return fmt.Errorf("delete timers: %w", err)
	}
	if err := p.addFired(ctx, missed); err != nil {
		return fmt.Errorf("find the messages of timers that have fired: %w", err)
	}
	return err
}

// delete deletes those of the timers that still have their ID, and returns the others.
func (t *Timers) delete(ctx context.Context, all map[timers.Name]uuid.UUID, o *Options, entry *admin.Entry) (missed []timers.Timer, err error) {
	table := t.store.TimerTable()
	var page []timers.Timer
	left := len(all)
	for name, id := range all {
		page = append(page, timers.Timer{Timer: outbox.Timer{Message: outbox.Message{ID: id, Key: name.Key, Topic: name.Topic, Type: name.Type}}})
		left--
		if len(page) < pageSize && left > 0 {
			continue
		}
		deleted, err := table.Delete(ctx, page, entry)
		if err != nil {
			return nil, err
		}
		t.Deleted += int64(len(deleted))
		isDeleted := make(map[timers.Name]bool, len(deleted))
		for _, name := range deleted {
			isDeleted[name] = true
			t.byTopic[name.Topic]++
		}
		missed = append(missed, slices.DeleteFunc(page, func(timer timers.Timer) bool { return isDeleted[timer.Name()] })...)
		page = nil
		o.Progress("erased %d timers so far", t.Deleted)
	}
	return missed, nil
}

// deleteReplacements deletes the timers that now have the names of the missed ones, if they fit the filter
// apart from its IDs.
func (t *Timers) deleteReplacements(ctx context.Context, missed []timers.Timer, o *Options, entry *admin.Entry) error {
	for attempt := 0; len(missed) > 0; attempt++ {
		if attempt == deleteAttempts {
			return errReplaced
		}
		replacements := map[timers.Name]uuid.UUID{}
		for i := range missed {
			f := t.filter
			f.IDs, f.Key = nil, &missed[i].Key
			err := t.list(ctx, f, func(name timers.Name, id uuid.UUID) {
				if name == missed[i].Name() {
					replacements[name] = id
				}
			})
			if err != nil {
				return err
			}
		}
		var err error
		if missed, err = t.delete(ctx, replacements, o, entry); err != nil {
			return err
		}
	}
	return nil
}

// addFired adds the messages that the counted timers have become. It runs after the timers were deleted,
// so no further one can appear.
func (p *Plan) addFired(ctx context.Context, missed []timers.Timer) error {
	t := p.timers
	if len(missed) > 0 { // their messages fit, although they were enqueued after Until
		byID := Selection{Key: p.selection.Key}
		for i := range missed {
			byID.IDs = append(byID.IDs, missed[i].ID)
		}
		if err := p.addNamesakes(ctx, byID); err != nil {
			return err
		}
	}
	// A replacement may have fired too, with an ID that the plan does not know.
	recent := p.selection
	recent.IDs, recent.Places, recent.Since = nil, nil, latest(recent.Since, t.layout.Now)
	if !recent.Until.IsZero() && !recent.Since.Before(recent.Until) {
		return nil
	}
	if !p.selection.Named() {
		return p.addNamesakes(ctx, recent)
	}
	for name := range t.counted { // without the IDs, nothing else might narrow the search
		recent.Key = &name.Key
		if err := p.addNamesakes(ctx, recent); err != nil {
			return err
		}
	}
	return nil
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// addNamesakes adds the selected messages that have the key, topic and type of a counted timer, and whose
// content fits.
func (p *Plan) addNamesakes(ctx context.Context, s Selection) error {
	t := p.timers
	found, err := NewPlan(ctx, p.store, s, t.layout.Shards)
	if err != nil {
		return err
	}
	for _, page := range found.pages {
		items := slices.DeleteFunc(page.items(), func(m admin.Item) bool { return p.has(m.Place) })
		if items, err = admin.New(t.store).FilterContent(ctx, &t.filter, items); err != nil {
			return err
		}
		kept := Page{Shard: page.Shard}
		for i := range items {
			m, _, err := t.store.Message(ctx, items[i].Place)
			if err != nil && !errors.Is(err, admin.ErrNotFound) {
				return err
			}
			if _, counted := t.counted[timers.Name{Key: m.Key, Topic: m.Topic, Type: m.Type}]; counted {
				kept.Add(items[i].Seq, items[i].ID, m.Topic)
			}
		}
		if kept.Seqs != nil {
			p.pages = append(p.pages, kept)
		}
	}
	return nil
}

func (p *Plan) has(at admin.Place) bool {
	return slices.ContainsFunc(p.pages, func(page Page) bool {
		_, found := slices.BinarySearch(page.Seqs, at.Seq)
		return page.Shard == at.Shard && found
	})
}

// timerEntries returns the IDs of the audit entries about the selected timers, and about earlier ones with
// their keys. A discarded timer has left no row that could lead to its entry, so this compares the filters.
func (p *Plan) timerEntries(ctx context.Context) (ids []int64, err error) {
	if p.timers.store == nil {
		return nil, nil
	}
	for before := int64(0); ; {
		entries, err := p.timers.store.Audit(ctx, before, pageSize)
		if err != nil || len(entries) == 0 {
			return ids, err
		}
		for _, e := range entries {
			if e.Action != "erase" && e.Filter != nil && e.Filter.Only(admin.Timer) && p.overlaps(e.Filter) {
				ids = append(ids, e.ID)
			}
		}
		before = entries[len(entries)-1].ID
	}
}

// overlaps reports whether the filter of an audit entry names an ID or a key of the erasure.
func (p *Plan) overlaps(f *admin.Filter) bool {
	s := &p.selection
	if slices.ContainsFunc(f.IDs, func(id uuid.UUID) bool { return slices.Contains(s.IDs, id) }) {
		return true
	}
	named := f.KeyPrefix
	if f.Key != nil {
		named = *f.Key
	}
	if named == "" {
		return false
	}
	if s.Key == nil && s.KeyPrefix != "" && strings.HasPrefix(named, s.KeyPrefix) {
		return true
	}
	for name := range p.timers.counted {
		if name.Key == named || (f.Key == nil && strings.HasPrefix(name.Key, named)) {
			return true
		}
	}
	return false
}

// emptyTimerEntries removes the filters and notes of the timerEntries.
func (p *Plan) emptyTimerEntries(ctx context.Context, entry *admin.Entry) error {
	ids, err := p.timerEntries(ctx)
	if err == nil && len(ids) > 0 {
		err = p.store.EmptyEntries(ctx, ids, entry)
	}
	if err != nil {
		return fmt.Errorf("erase the audit entries about timers: %w", err)
	}
	return nil
}
