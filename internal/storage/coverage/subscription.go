package coverage

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/topics"
)

// A route changes its topics as follows. test/model/topics checks these rules.
//
//  1. A relay subscribes on every cursor before it reports that it is ready. Its topics are owed above the tail.
//  2. That transaction marks the lease as outdated. The holder checks the mark whenever it skips a message, and
//     then takes the lease again. A stream gets a notice in the write-ahead log instead.
//  3. A lease reads the topics of all subscriptions, for all open numbers, and parks what its relay lacks.
//     Shards go to the relays of the oldest subscription, or of one that includes its topics.
//  4. Competing subscriptions need heartbeats, and end after the grace period. Their messages stay owed.
//  5. A starting relay moves its subscription to the end of the list. A topic that this subscription lacks, and
//     that no relay in member has, is removed; see removed.go. If a relay takes the topic again, its lease
//     turns the topic's parked messages into blocked ones before it reads anything.
//  6. A release up to v0.3.0 may have overwritten the columns topics and topics_from. Their copies in
//     the record reveal that, and the record is then trusted only up to covered_to.

// GraceLeases is the grace period, in leases: how long a subscription outlives its last relay, at least.
const GraceLeases = 4

// Subscription is a list of topics that some relays of a route take. The route owes its messages.
// A route's only subscription needs no heartbeat, so nothing is written outside a rollout.
type Subscription struct {
	Topics  []string `json:"topics"`
	Numbers Set      `json:"numbers"`
	Lease   int64    `json:"lease"`

	Since  int64            `json:"since,omitempty"`  // when it began to have rivals
	Until  int64            `json:"until,omitempty"`  // when it ends without a heartbeat
	Relays map[string]int64 `json:"relays,omitempty"` // the last heartbeat, by owner
}

// Subscriber is a relay's configuration of one route.
type Subscriber struct {
	Owner     string
	Topics    []string
	Lease     time.Duration
	Retention time.Duration // of sent messages; 0: the default; negative: for ever
	Debug     bool          // it only prints, which is no outcome beside real routes

	DeletePrinted bool // printing its topics is an outcome in spite of Debug

	Events *contract.Events // nil unless it has a handler that ignores event types
}

// Subscribe adds or renews the relay's subscription. tail is the shard's highest number.
func (c *Cursor) Subscribe(s Subscriber, tail int64) {
	r, lease := &c.record, s.Lease.Microseconds()
	if len(c.Topics) > 0 && (len(r.Subscriptions) == 0 || c.overridden) {
		c.subscription(c.Topics, c.open, lease) // the relays that have stored these topics had no subscription
	}
	own := c.subscription(s.Topics, Between(tail, End), lease)
	if len(r.Subscriptions) == 1 {
		own.Since, own.Until, own.Relays = 0, 0, nil
		return
	}
	for _, sub := range r.Subscriptions {
		if sub.Until == 0 {
			sub.Since, sub.Until = c.Now, c.Now+(GraceLeases+1)*sub.Lease
		}
		// A relay with a fixed name may have restarted with other topics.
		maps.DeleteFunc(sub.Relays, func(owner string, at int64) bool {
			return owner == s.Owner && sub != own || at < c.Now-(GraceLeases+1)*sub.Lease
		})
	}
	if at := own.Relays[s.Owner]; at <= c.Now-lease || at > c.Now {
		if own.Relays == nil {
			own.Relays = map[string]int64{}
		}
		own.Relays[s.Owner], own.Until = c.Now, max(own.Until, c.Now+(GraceLeases+1)*lease)
	}
}

// subscription returns the subscription to these topics. It adds one if there is none.
func (c *Cursor) subscription(patterns []string, numbers Set, lease int64) *Subscription {
	for _, s := range c.record.Subscriptions {
		if topics.Same(s.Topics, patterns) {
			return s
		}
	}
	s := &Subscription{Topics: patterns, Numbers: numbers, Lease: lease}
	c.record.Subscriptions = append(c.record.Subscriptions, s)
	return s
}

// Configure stores the settings of which the route has only one value. Call it after Subscribe, when
// the relay starts or takes the lease.
func (c *Cursor) Configure(s Subscriber) {
	own := c.subscription(s.Topics, nil, 0)
	own.Topics, own.Lease = s.Topics, s.Lease.Microseconds()
	c.record.Retention, c.record.Debug = s.Retention, c.record.Debug && s.Debug
	c.record.Events = s.Events
	c.configurePrinted(s, own)
}

// Expire ends the subscriptions whose grace period is over. Their messages up to tail stay owed.
func (c *Cursor) Expire(tail int64) {
	r := &c.record
	r.Subscriptions = slices.DeleteFunc(r.Subscriptions, func(s *Subscription) bool {
		over := s.Until != 0 && s.Until <= c.Now
		if over {
			r.Owed = r.Owed.with(span{Topics: s.Topics, Numbers: s.Numbers.Intersect(Between(0, tail))})
		}
		return over
	})
}

// Subscriptions returns the route's subscriptions, the latest last. There are several only during a rollout.
func (c *Cursor) Subscriptions() []*Subscription { return c.record.Subscriptions }

// Retention returns Subscriber.Retention of the route's newest relay.
func (c *Cursor) Retention() time.Duration { return c.record.Retention }

// Wanted returns the topics that the next lease reads.
func (c *Cursor) Wanted() (patterns []string) {
	if len(c.record.Subscriptions) == 0 {
		return c.Topics
	}
	for _, s := range c.record.Subscriptions {
		patterns = topics.Union(patterns, s.Topics)
	}
	return patterns
}

// Outdated reports whether the last lease has other topics than the next one.
func (c *Cursor) Outdated() bool { return !topics.Same(c.Topics, c.Wanted()) }

// Request goes with a storage.Claim.
type Request struct {
	Subscriber
	Live      Live
	KeepsKeys bool // a removed topic's messages stay in their keys' order

	Reads   []string // set by the store: the topics of the lease
	Ordered []string // set by the store: those of them that are not removed

	Discarded Inherited // set by the store: the messages that the lease parks as discarded
}

// Acquire decodes the cursor and sets the topics of a new lease. Without a request they are the claimed
// ones. If changed is true, the store saves Stored, Topics and TopicsFrom with the lease.
func (c *Cursor) Acquire(r *Request, claimed []string) (changed bool, err error) {
	if c.Unserved && c.Stored == "" {
		c.Topics = claimed
	}
	if err := c.Decode(); err != nil {
		return false, err
	}
	if r == nil {
		c.record.Subscriptions, c.record.Debug = nil, c.record.Debug && c.To == Stdout
		c.record.DeletePrinted = nil
	} else {
		c.Subscribe(r.Subscriber, c.Pos)
		c.Configure(r.Subscriber)
		claimed, r.Ordered = c.Wanted(), c.Ordered(r.Live)
	}
	c.setTopics(claimed)
	return c.Encode(), nil
}

// Grant tells the caller of storage.Store.Acquire the topics of its lease. r may be nil.
func (r *Request) Grant(patterns []string) {
	if r != nil {
		r.Reads = patterns
	}
}
