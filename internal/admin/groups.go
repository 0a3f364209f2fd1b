package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// MaxGroups is the maximum number of groups in Groups.
const MaxGroups = 1000

// Group describes the messages of one route that have the same state and the same cause.
type Group struct {
	Route string       `json:"route"`
	State outbox.State `json:"state"`
	// Cause is the value for Filter.Cause. See Standing.Cause.
	Cause string `json:"cause"`
	Class string `json:"class,omitempty"`
	// Dropped is the Fate of the messages, if they failed because their topic was removed from the
	// route.
	Dropped Fate `json:"dropped,omitempty"`
	// Queued means that an operator has retried the messages. They have no Class, Text or Error.
	Queued bool `json:"queued,omitempty"`
	// Text is the error, with "#" for ids, numbers and other values. An HTTP status is preserved.
	Text string `json:"text"`
	// Common is like Text, but keeps the values that all errors share.
	Common string `json:"-"`
	Count  int64  `json:"count"`
	// First and Last are when the first and the last message entered the state.
	First time.Time `json:"first_at,omitzero"`
	Last  time.Time `json:"last_at,omitzero"`
	// Latest is the reference of the most recent message, and Error is its full error.
	Latest Place  `json:"latest"`
	Error  string `json:"error"`
	// Reason is that of the Error.
	Reason waits.Reason `json:"-"`
}

// Filter returns the filter that selects the group's messages.
func (g *Group) Filter() Filter {
	return Filter{Route: g.Route, States: []outbox.State{g.State}, Cause: g.Cause, Dropped: g.Dropped}
}

// Groups is the result of [Admin.Groups]: messages grouped by cause.
type Groups struct {
	// Groups has the largest group first.
	Groups []Group `json:"groups"`
	// Messages is the number of messages that were counted.
	Messages int64 `json:"messages"`
	// Other is how many of them are in no group, because there are more than MaxGroups causes.
	Other int64 `json:"other"`
	// Partial means that not all messages were counted.
	Partial bool `json:"partial"`
}

// Groups counts the matching messages by route, state and cause. Without Filter.States it counts
// failed and retrying messages.
//
// Because it reads each of these messages, it calls progress periodically with a partial result,
// and stops if that returns false. progress may be nil. The errors are those of List.
func (a *Admin) Groups(ctx context.Context, f Filter, progress func(Groups) bool) (Groups, error) {
	if err := f.Validate(); err != nil {
		return Groups{}, err
	}
	if f.selectsTimers() {
		return Groups{}, fmt.Errorf("%w: timers are not grouped by cause: list them to see their errors", ErrWrongState)
	}
	if len(f.States) == 0 {
		f.States = []outbox.State{outbox.StateFailed, outbox.StateRetrying}
	}
	c := groupCounter{index: map[groupKey]int{}}
	_, err := messageSource{a}.walk(ctx, f, nil, func() int { return groupPage }, func(_ Ref, w Window) bool {
		for i := range w.Items {
			c.add(&w.Items[i])
		}
		return progress == nil || !w.More || progress(c.result(true))
	})
	if errors.Is(err, errStopped) {
		return c.result(true), nil
	}
	return c.result(err != nil), err
}

// groupPage is how many messages Groups reads at once.
const groupPage = 2500

type groupKey struct {
	route       string
	state       outbox.State
	class, text string
	dropped     Fate
	queued      bool
}

type groupCounter struct {
	all   Groups
	index map[groupKey]int
}

func (c *groupCounter) add(m *Item) {
	c.all.Messages++
	class, text, reason := m.Class, m.Error, m.Wait.Reason
	if m.Queued {
		class, text, reason = "", "", waits.None
	}
	key := groupKey{m.Route, m.State, class, errortext.WithoutValues(text), m.Dropped, m.Queued}
	i, known := c.index[key]
	if !known {
		if i = len(c.index); i == MaxGroups {
			c.all.Other++
			return
		}
		c.index[key] = i
		c.all.Groups = append(c.all.Groups, Group{
			Route: m.Route, State: m.State, Cause: m.Cause(), Class: class, Dropped: m.Dropped, Queued: m.Queued,
			Text: errortext.WithoutValuesButStatus(text), Common: text, First: m.ChangedAt,
		})
	}
	g := &c.all.Groups[i]
	g.Count++
	g.Common = errortext.Common(key.text, g.Common, text)
	if m.ChangedAt.Before(g.First) {
		g.First = m.ChangedAt
	}
	if !m.ChangedAt.Before(g.Last) {
		g.Last, g.Latest, g.Error, g.Reason = m.ChangedAt, m.Place, text, reason
	}
}

// result returns a sorted copy of what was counted.
func (c *groupCounter) result(partial bool) Groups {
	all := c.all
	all.Groups, all.Partial = append([]Group{}, all.Groups...), partial
	slices.SortStableFunc(all.Groups, func(a, b Group) int { return cmp.Compare(b.Count, a.Count) })
	return all
}
