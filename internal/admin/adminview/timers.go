package adminview

import (
	"context"
	"errors"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// GrantTimers is the next step after timers.ErrDenied.
const GrantTimers = "have an administrator run the script of 'postrider migrate print --roles', and connect as an operator"

// Kind says how pages and commands treat messages, or timers.
type Kind struct {
	Noun string
	// HasPlace means that each has a reference, and a state on each of its routes.
	HasPlace bool
	// DiscardDeletes means that nothing is left after a discard, so it cannot be undone.
	DiscardDeletes bool
}

// KindOf returns the Kind of what has these states.
func KindOf[S ~string](states ...S) Kind {
	if slices.Contains(states, S(admin.Timer)) {
		return Kind{Noun: "timer", DiscardDeletes: true}
	}
	return Kind{Noun: "message", HasPlace: true}
}

// Noun returns the word for what a filter selects.
func Noun(f admin.Filter) string { return KindOf(f.States...).Noun }

// Accepts reports whether an action works on a state. Action.Takes lacks the timers, so that it stays a valid filter.
func Accepts(action admin.Action, state outbox.State) bool {
	if state == admin.Timer {
		return action == admin.Discard
	}
	return slices.Contains(action.Takes(), state)
}

// TimerMatches is the part of OtherMatches that finds timers. It finds none for a role that may not read them.
func TimerMatches(ctx context.Context, a *admin.Admin, f admin.Filter) ([]Match, error) {
	f.States = []outbox.State{admin.Timer}
	if f.Validate() != nil { // no timer has a route or a reference
		return nil, nil
	}
	page, err := a.List(ctx, admin.Query{Filter: f, Limit: matchLimit, Look: matchPages * matchLook})
	if errors.Is(err, timers.ErrDenied) || errors.Is(err, admin.ErrNotFound) {
		return nil, nil
	}
	if err != nil || len(page.Messages) == 0 {
		return nil, err
	}
	return []Match{{State: admin.Timer, Count: int64(len(page.Messages)), AtLeast: page.Next != nil, sample: page.Messages[0]}}, nil
}
