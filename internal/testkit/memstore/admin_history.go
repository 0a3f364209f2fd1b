package memstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// The limits that admin.History describes.
const (
	historyLength     = 20
	attemptErrorRunes = 400
)

// recordAttempt keeps the class of the outcome's error. An outcome without a class is no rejected attempt.
func (p *parked) recordAttempt(o *storage.Outcome, now time.Time) {
	if o.State != outbox.StateBlocked {
		p.class = o.Class
	}
	if o.Class == "" {
		return
	}
	text := []rune(o.Error)
	attempt := admin.Attempt{Number: o.Attempts, At: asStored(now), Class: o.Class, Error: string(text[:min(len(text), attemptErrorRunes)])}
	p.history = append(p.history[max(len(p.history)+1-historyLength, 0):], attempt)
}

// recordChanged notes which messages an action has changed. The caller holds mu.
func (s *Store) recordChanged(entry int64, op admin.Operation, changed []int64) {
	for _, seq := range changed {
		at := admin.Ref{Route: op.Route, Place: admin.Place{Shard: op.Shard, Seq: seq}}
		s.actions[at] = append(s.actions[at], entry)
	}
}

// History returns the attempts and actions of a message. The store keeps neither receipts nor the times of
// commits. It implements admin.Historian.
func (a *Admin) History(_ context.Context, at admin.Place, _ uuid.UUID) (h admin.History, err error) {
	s := a.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, c := range s.cursors {
		if p := c.parked[at.Seq]; p != nil && key.shard == at.Shard {
			for _, attempt := range p.history {
				attempt.Route = key.route
				h.Attempts = append(h.Attempts, attempt)
			}
		}
	}
	slices.SortStableFunc(h.Attempts, func(x, y admin.Attempt) int { return cmp.Or(x.At.Compare(y.At), cmp.Compare(x.Route, y.Route)) })

	changedBy := map[int64]bool{}
	for ref, entries := range s.actions {
		for _, id := range entries {
			changedBy[id] = changedBy[id] || ref.Place == at
		}
	}
	for _, entry := range slices.Backward(s.audit) {
		if changedBy[entry.ID] && len(h.Actions) < historyLength {
			entry.Counts = nil
			h.Actions = append(h.Actions, entry)
		}
	}
	return h, nil
}

// Changed returns the messages that an action has changed. It implements admin.Historian.
func (a *Admin) Changed(_ context.Context, entry int64, after admin.Ref, limit int) ([]admin.Ref, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	refs := slices.DeleteFunc(slices.SortedFunc(maps.Keys(a.store.actions), compareRefs), func(ref admin.Ref) bool {
		return compareRefs(ref, after) <= 0 || !slices.Contains(a.store.actions[ref], entry)
	})
	return refs[:min(len(refs), limit)], nil
}

func compareRefs(a, b admin.Ref) int {
	return cmp.Or(cmp.Compare(a.Route, b.Route), cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Seq, b.Seq))
}
