// Package unrouted presents the records of package coverage to operators, for all stores.
package unrouted

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/outbox"
)

var stateNames = map[coverage.State]outbox.State{
	coverage.Pending: outbox.StatePending, coverage.Sent: outbox.StateSent, coverage.Unknown: admin.Unknown, coverage.Skipped: admin.Skipped,
	coverage.Unrouted: admin.NoRoute, coverage.Discarded: outbox.StateDiscarded, coverage.StartNow: admin.NoRoute,
}

// Lister gives messages that are not parked their state on one route, or on none.
type Lister struct {
	Cursor *coverage.Cursor // nil: on no route

	reader   coverage.Reader
	shard    *coverage.Shard // read only if it is needed, because it has all routes
	states   map[string]coverage.States
	unrouted map[string]coverage.Set

	listsLeftOut bool // what start: now has left out is skipped, so that the route can replay it for another
}

// NewLister returns nil if the route has not begun to read the shard, and its messages there are not known.
func NewLister(ctx context.Context, r coverage.Reader, s admin.Scan) (l *Lister, err error) {
	r = newWithUnread(r)
	l = &Lister{reader: r, states: map[string]coverage.States{}, unrouted: map[string]coverage.Set{}}
	l.listsLeftOut = s.Route != "" && s.Filter.Dropped != ""
	if s.Route == "" {
		l.shard, err = coverage.ReadShard(ctx, r, s.Shard)
	} else {
		l.Cursor, err = coverage.ReadCursor(ctx, r, s.Shard, s.Route)
	}
	if l.shard == nil && l.Cursor == nil {
		return nil, err
	}
	return l, nil
}

// States returns the states of a topic's messages.
func (l *Lister) States(topic string) coverage.States {
	states, known := l.states[topic]
	if !known {
		if l.Cursor == nil {
			states = l.shard.States(topic)
		} else {
			states = l.Cursor.States(topic)
		}
		l.states[topic] = states
	}
	return states
}

// Narrow returns the part of the numbers above after, up to last, in which messages can fit the filter.
func (l *Lister) Narrow(f *admin.Filter, after, last int64) (int64, int64) {
	numbers := coverage.Between(after, last)
	switch c := l.Cursor; {
	case c == nil && f.Only(outbox.StateDiscarded):
		numbers = numbers.Intersect(l.shard.Discarded())
	case c == nil:
	case f.Only(admin.Unknown, admin.Skipped, admin.NoRoute):
		numbers = numbers.Minus(c.Plain())
	case f.Only(outbox.StateSent, admin.Unknown):
		numbers = coverage.Between(after, min(last, c.Pos))
	}
	if len(numbers) == 0 {
		return after, after
	}
	return numbers[0][0] - 1, numbers[len(numbers)-1][1]
}

// SetState sets the message's state. It is empty if the message is not listed. SetState may run a query.
func (l *Lister) SetState(ctx context.Context, m *admin.Item) (err error) {
	state := l.States(m.Topic).At(m.Seq)
	if state == coverage.Unlisted && l.listsLeftOut && l.Cursor.LeftOut(m.Topic).Has(m.Seq) {
		state = coverage.Skipped
	}
	m.State = stateNames[state]
	switch state {
	case coverage.StartNow:
		m.Error = "it was skipped by start: now"
	case coverage.Unrouted:
		if l.expired(m) {
			m.State = outbox.StateExpired
		}
	case coverage.Skipped:
		if l.shard == nil {
			if l.shard, err = coverage.ReadShard(ctx, l.reader, m.Shard); err != nil {
				return err
			}
		}
		numbers, known := l.unrouted[m.Topic]
		if !known {
			numbers = l.shard.Unrouted(m.Route, m.Topic)
			l.unrouted[m.Topic] = numbers
		}
		if numbers.Has(m.Seq) && !l.expired(m) {
			m.State = admin.NoRoute
		}
	}
	if m.State != "" && l.Cursor != nil && !l.Cursor.Takes(m.Topic) {
		m.Error = "the route no longer takes its topic"
	}
	return nil
}

func (l *Lister) expired(m *admin.Item) bool {
	return !m.Expires.IsZero() && !m.Expires.After(time.UnixMicro(l.shard.Now))
}
