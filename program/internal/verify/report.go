package verify

import (
	"cmp"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
)

// maxGroups bounds the groups. Further ones are joined into one without a topic.
const maxGroups = 1000

// Report is the result of a comparison.
type Report struct {
	Route    string `json:"route"`
	Consumer string `json:"consumer"`
	// Handler means that the route has a handler.
	Handler bool `json:"handler,omitempty"`
	// At is when the comparison began, by the database's clock.
	At time.Time `json:"at"`
	// Oldest is when the oldest of the compared messages was enqueued.
	Oldest time.Time `json:"oldest_at,omitzero"`

	// Compared is the sum of the next six counts.
	Compared int `json:"compared"`
	Handled  int `json:"handled"`
	Missing  int `json:"missing"`
	// Ignored counts sent messages without a record whose type the consumer ignores. For a handler, all its workers must.
	Ignored int `json:"ignored"`
	// NotSent counts messages that wait, are unrouted, have failed or expired, or were discarded.
	NotSent int `json:"not_sent"`
	// Unknown counts messages that the inbox may have forgotten, or that the route may not have taken.
	Unknown int `json:"unknown"`
	// Undecided counts messages that the inbox lacks, and that may still come. Behind or Full says why.
	Undecided int `json:"undecided"`
	// Behind means that the consumer was still catching up after Check.MaxWait.
	Behind bool `json:"behind"`
	// Full means that there were more suspects than MaxSuspects.
	Full bool `json:"full"`

	// The next three counts are separate parts of NotSent.

	// Waiting counts messages that are pending, retrying, blocked, scheduled or failed.
	Waiting int `json:"waiting"`
	// Replaying counts replays that are still in such a state after the grace period.
	Replaying int `json:"replaying"`
	// Unrouted counts messages that the route has passed without an outcome. They need an operator.
	Unrouted int `json:"unrouted"`

	// LookBackExceeded means that some messages from before Check.Since were not searched. See LookBack.
	LookBackExceeded bool `json:"look_back_exceeded,omitempty"`

	// Groups has all missing messages, the oldest group first.
	Groups []Group `json:"groups"`
	// Messages has up to Check.Limit of them, the oldest first.
	Messages []Message `json:"messages"`

	groupAt map[groupKey]int // the index in Groups
}

// Group counts the missing messages of one topic that were enqueued in one hour.
type Group struct {
	Topic string    `json:"topic"`
	Count int       `json:"count"`
	First time.Time `json:"first_at"`
	Last  time.Time `json:"last_at"`
}

type groupKey struct {
	topic string
	hour  int64
}

// Message is a missing message.
type Message struct {
	admin.Place
	ID        uuid.UUID `json:"id"`
	Topic     string    `json:"topic"`
	Key       string    `json:"key"`
	Type      string    `json:"type"`
	CreatedAt time.Time `json:"created_at"`
}

// Failed reports whether the consumer lacks messages that it should have by now.
func (r *Report) Failed() bool { return r.Missing+r.Replaying+r.Unrouted > 0 }

// include counts a message as compared.
func (r *Report) include(enqueued time.Time) {
	if r.Compared++; r.Compared == 1 || enqueued.Before(r.Oldest) {
		r.Oldest = enqueued.UTC()
	}
}

// miss counts a message as missing. The report names only the oldest ones, up to limit.
func (r *Report) miss(m *admin.Item, limit int) {
	at := m.CreatedAt.UTC()
	r.Missing++
	if r.Messages = append(r.Messages, Message{m.Place, m.ID, m.Topic, m.Key, m.Type, at}); len(r.Messages) > 2*limit {
		r.keepOldest(limit)
	}
	key := groupKey{m.Topic, at.Unix() / 3600}
	if _, ok := r.groupAt[key]; !ok && len(r.Groups) >= maxGroups {
		key = groupKey{}
	}
	i, ok := r.groupAt[key]
	if !ok {
		if r.groupAt == nil {
			r.groupAt = map[groupKey]int{}
		}
		i = len(r.Groups)
		r.groupAt[key], r.Groups = i, append(r.Groups, Group{Topic: key.topic, First: at, Last: at})
	}
	g := &r.Groups[i]
	g.Count++
	if at.Before(g.First) {
		g.First = at
	}
	if at.After(g.Last) {
		g.Last = at
	}
}

func (r *Report) sort(limit int) {
	slices.SortFunc(r.Groups, func(a, b Group) int { return cmp.Or(a.First.Compare(b.First), cmp.Compare(a.Topic, b.Topic)) })
	r.keepOldest(limit)
}

func (r *Report) keepOldest(limit int) {
	slices.SortStableFunc(r.Messages, func(a, b Message) int { return a.CreatedAt.Compare(b.CreatedAt) })
	r.Messages = r.Messages[:min(limit, len(r.Messages))]
}
