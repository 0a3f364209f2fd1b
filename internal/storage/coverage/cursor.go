package coverage

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/topics"
)

// Cursor is the state of one route on one shard. A store fills in the exported fields.
type Cursor struct {
	Route string
	Shard int
	// Topics are those that the lease reads. All of them were read above TopicsFrom. Relays up to
	// v0.3.0 maintain only these two.
	Topics       []string
	TopicsFrom   int64
	Started, Pos int64
	Unsettled    Set   // including gaps
	CoveredTo    int64 // all numbers up to this one were settled when a relay that knows Stored settled last
	To           string
	Held         bool
	Unserved     bool // adopt has created it, with all topics as a placeholder
	New          bool // this transaction has created it
	Now          int64
	Stored       string // the record as JSON, or empty

	record     record
	open       Set  // the numbers that the route has yet to read or settle
	overridden bool // an older relay has changed the topics

	// These describe the route as it was stored.
	took        []string
	onlyPrinted bool
}

// record is the column coverage of a cursor. PostgreSQL's view "messages" reads it, too.
type record struct {
	// These are the cursor's columns when the record was written. Current has their numbers.
	Topics     []string `json:"topics"`
	TopicsFrom int64    `json:"topics_from"`
	Current    Set      `json:"current"`

	Read     spans `json:"read,omitempty"`      // with earlier topics, or for an operator
	Unknown  spans `json:"unknown,omitempty"`   // an older relay may have read them
	StartNow spans `json:"start_now,omitempty"` // left out on purpose
	Owed     spans `json:"owed,omitempty"`      // to subscriptions that have ended
	Late     spans `json:"late,omitempty"`      // not sent before At; they have no topics

	Discarded Inherited `json:"discarded,omitempty"`

	Subscriptions []*Subscription `json:"subscriptions,omitempty"`
	Retention     time.Duration   `json:"retention_ns,omitempty"` // see Subscriber
	Debug         bool            `json:"debug,omitempty"`        // all its relays so far had Subscriber.Debug

	// DeletePrinted has the topics for which printing is an outcome in spite of Debug.
	DeletePrinted []string `json:"delete_printed,omitempty"`
	// Events are Subscriber.Events of the route's newest relay.
	Events *contract.Events `json:"events,omitempty"`
}

// EventsIn returns the Subscriber.Events that a Cursor.Stored has. It returns nil for a corrupt one, which Decode reports.
func EventsIn(stored string) *contract.Events {
	var r struct {
		Events *contract.Events `json:"events"`
	}
	if json.Unmarshal([]byte(stored), &r) != nil {
		return nil
	}
	return r.Events
}

// Stdout is the destination that only prints.
const Stdout = "stdout:"

// Decode reads Stored, and reconciles it with the other columns.
func (c *Cursor) Decode() error {
	c.open = c.Unsettled.Union(Between(c.Pos, End))
	r := &c.record
	if c.Stored == "" {
		*r = record{Current: Between(c.Started, End), Debug: c.To == Stdout}
		r.StartNow = r.StartNow.with(span{Topics: c.Topics, Numbers: Between(0, c.Started)})
	} else if err := json.Unmarshal([]byte(c.Stored), r); err != nil {
		return fmt.Errorf("the column coverage of route %q, shard %d, is corrupt (set it to NULL): %w", c.Route, c.Shard, err)
	} else {
		c.Encode() // a database may reformat JSON
		if c.overridden = !slices.Equal(r.Topics, c.Topics) || c.TopicsFrom > r.TopicsFrom; c.overridden {
			c.endCurrent(Between(0, c.CoveredTo))
		}
	}
	if c.TopicsFrom > r.TopicsFrom {
		unknown := r.Current.Intersect(Between(0, c.TopicsFrom))
		r.Unknown, r.Current = r.Unknown.with(span{Topics: c.Topics, Numbers: unknown}), r.Current.Minus(unknown)
	}
	// A repair can reopen numbers.
	r.Topics, r.TopicsFrom, r.Current = c.Topics, c.TopicsFrom, r.Current.Union(c.open)
	r.Read, r.Unknown, r.StartNow = r.Read.without(c.open), r.Unknown.without(c.open), r.StartNow.without(c.open)
	if !c.Unserved && (!c.New || c.Stored != "") {
		c.took, c.onlyPrinted = topics.Union(c.Topics, c.Wanted()), r.Debug
	}
	return nil
}

// Encode updates Stored, and reports whether it has changed.
func (c *Cursor) Encode() (changed bool) {
	before := c.Stored
	c.Stored = encode(c.record)
	return c.Stored != before
}

func encode(v any) string {
	text, _ := json.Marshal(v) // the types of this package cannot fail
	return string(text)
}

// endCurrent records that these numbers were read with the record's topics.
func (c *Cursor) endCurrent(numbers Set) {
	r := &c.record
	r.Read, r.Current = r.Read.with(span{Topics: r.Topics, Numbers: r.Current.Intersect(numbers)}), r.Current.Minus(numbers)
}

// setTopics sets the topics for all open numbers. No lease may read with the previous ones afterwards.
func (c *Cursor) setTopics(patterns []string) {
	if !topics.Same(c.Topics, patterns) {
		c.endCurrent(Between(0, End).Minus(c.open))
	}
	if !topics.Covers(c.Topics, patterns) {
		c.TopicsFrom = c.Pos
	}
	c.Topics, c.record.Topics, c.record.TopicsFrom = patterns, patterns, c.TopicsFrom
	for _, s := range c.record.Subscriptions {
		s.Numbers = s.Numbers.Union(c.open)
	}
}

// prune forgets the numbers of deleted messages.
func (c *Cursor) prune(floor int64) {
	r, gone := &c.record, Between(0, floor)
	for _, list := range []*spans{&r.Read, &r.Unknown, &r.StartNow, &r.Owed, &r.Late} {
		*list = list.without(gone)
	}
	for _, s := range r.Subscriptions {
		s.Numbers = s.Numbers.Minus(gone)
	}
}

// read returns the messages that the route has read or is reading.
func (c *Cursor) read() spans {
	return append(spans{{Topics: c.Topics, Numbers: c.record.Current}}, c.record.Read...)
}

// handled returns the messages that have an outcome on the route, or will get one.
func (c *Cursor) handled() spans {
	if c.Unserved {
		return c.read()
	}
	return slices.Concat(c.read(), c.record.Unknown, c.record.StartNow, spans{{Topics: c.Wanted(), Numbers: c.open}})
}

// debts returns the messages that the route owes. It leaves out most of those that it has read.
func (c *Cursor) debts() (rest spans) {
	owed := slices.Clone(c.record.Owed)
	for _, s := range c.record.Subscriptions {
		owed = append(owed, span{Topics: s.Topics, Numbers: s.Numbers})
	}
	for _, s := range owed {
		for _, read := range c.read() {
			if topics.Covers(read.Topics, s.Topics) {
				s.Numbers = s.Numbers.Minus(read.Numbers)
			}
		}
		rest = rest.with(s)
	}
	return rest
}
