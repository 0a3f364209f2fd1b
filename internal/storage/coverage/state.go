package coverage

import (
	"context"
	"slices"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/topics"
)

// State is what the records say about a message that is not parked.
type State int

// The states.
const (
	Unlisted  State = iota // it does not concern the route
	Pending                // it is open
	Sent                   // the route has read and settled it
	Unknown                // an older relay left no record
	Skipped                // the route has passed it over. Shard.Unrouted tells whether that matters
	Unrouted               // it needs an operator
	Discarded              // it was unrouted
	StartNow               // it is older than the routes that take its topic
)

// States gives the states of one topic's messages. The first entry that has a number applies.
type States []struct {
	numbers Set
	state   State
}

// At returns the state of the message with this number.
func (all States) At(seq int64) State {
	for _, s := range all {
		if s.numbers.Has(seq) {
			return s.state
		}
	}
	return Unlisted
}

// Listed returns the numbers with another state than Unlisted.
func (all States) Listed() (numbers Set) {
	for _, s := range slices.Backward(all) {
		if s.state == Unlisted {
			numbers = numbers.Minus(s.numbers)
		} else {
			numbers = numbers.Union(s.numbers)
		}
	}
	return numbers
}

// Takes reports whether the route takes the topic now.
func (c *Cursor) Takes(topic string) bool {
	return topics.Match(c.Topics, topic) || slices.ContainsFunc(c.record.Subscriptions, func(s *Subscription) bool { return topics.Match(s.Topics, topic) })
}

// States returns the states on the route. It lists its present topics, and messages that it has read or owes.
// A message that it has yet to discard is listed on no route, as before the route gained the topic.
func (c *Cursor) States(topic string) States {
	r := &c.record
	if c.Takes(topic) {
		return States{{c.ToDiscard(topic), Unlisted}, {c.open, Pending}, {c.read().of(topic), Sent}, {r.Unknown.of(topic), Unknown}, {r.StartNow.of(topic), Unlisted}, {Between(0, End), Skipped}}
	}
	return States{{c.read().of(topic), Sent}, {r.Owed.of(topic).Minus(c.handled().of(topic)), Skipped}}
}

// former returns what the route has read, or owes, of topics that it no longer takes.
func (c *Cursor) former() (all spans) {
	for _, s := range slices.Concat(c.record.Read, c.debts()) {
		if s.Topic != "" && !c.Takes(s.Topic) {
			s.Topics = []string{"**"} // a topic may not be a valid pattern
		}
		if !topics.Covers(c.Topics, s.Topics) {
			all = append(all, s)
		}
	}
	return all
}

// Former returns the numbers that may belong to topics which the route no longer takes.
func (c *Cursor) Former() Set { return c.former().numbers() }

// ListedTopics returns patterns for all topics that States may list in the range.
func (c *Cursor) ListedTopics(in Range) []string {
	patterns := topics.Union(c.Topics, c.Wanted())
	for _, s := range c.former() {
		if s.Numbers.Overlaps(in) {
			patterns = topics.Union(patterns, s.Topics)
		}
	}
	return patterns
}

// Plain returns the numbers at which all messages of ListedTopics are Pending or Sent.
func (c *Cursor) Plain() Set {
	if !topics.Covers(c.Topics, c.Wanted()) {
		return nil
	}
	return c.record.Current.Minus(c.Former()).Minus(c.anyToDiscard())
}

// Unrouted returns the numbers at which a message that the route has Skipped needs an operator.
func (s *Shard) Unrouted(route, topic string) Set {
	numbers := Between(0, End).Minus(s.handled.of(topic))
	for c := range s.debts {
		if c.Route == route {
			numbers = numbers.Union(s.missed(c, topic))
		}
	}
	return numbers.Minus(s.record.Discarded.of(topic))
}

// States returns the states of the messages that are unrouted, or that no route lists.
func (s *Shard) States(topic string) States {
	var listed, startNow Set
	for _, c := range s.Cursors {
		listed, startNow = listed.Union(c.States(topic).Listed()), startNow.Union(c.record.StartNow.of(topic))
	}
	all := Between(0, End)
	return States{{all.Minus(s.Resolved(topic)), Unrouted}, {listed, Unlisted}, {s.record.Discarded.of(topic), Discarded},
		{startNow.Minus(s.record.Removed.of(topic)), StartNow}, {all, Sent}}
}

// Discarded returns the numbers at which unrouted messages may have been discarded.
func (s *Shard) Discarded() Set { return s.record.Discarded.numbers() }

// Debtor names a route that could send unrouted messages in the range, or else one that owes them, or none.
func (s *Shard) Debtor(topic string, in Range) (route string) {
	for _, c := range s.counted {
		if s.delivers(c, topic) && s.Unrouted(c.Route, topic).Overlaps(in) {
			return c.Route
		}
		if s.missed(c, topic).Minus(s.record.Discarded.of(topic)).Overlaps(in) {
			route = c.Route
		}
	}
	return route
}

// CountSkipped counts the topic's messages that the route has passed over, among its last numbers.
func (c *Cursor) CountSkipped(ctx context.Context, r Reader, topic string, numbers int64) (n int64, err error) {
	states := c.States(topic)
	err = r.Messages(ctx, c.Shard, Range{c.TopicsFrom - numbers + 1, c.TopicsFrom}, topic, func(m Message) {
		if states.At(m.Seq) == Skipped {
			n++
		}
	})
	return n, err
}

// HasRead reports whether the route took the topic at an earlier time.
func (c *Cursor) HasRead(topic string) bool { return c.record.Read.of(topic) != nil }

// ReadTopicHistory implements TopicHistory of admin.Store for all stores.
func ReadTopicHistory(ctx context.Context, r Reader, route string) (contract.TopicHistory, error) {
	cursors, err := ReadCursors(ctx, r, AllShards, []string{route})
	if err != nil {
		return nil, err
	}
	return func(shard int, seq int64, topic string) bool {
		return slices.ContainsFunc(cursors, func(c *Cursor) bool { return c.Shard == shard && c.tookSince(seq, topic) })
	}, nil
}

// tookSince reports whether the route took the topic at this number or a later one. Where its topics
// were not recorded, it may have taken any.
func (c *Cursor) tookSince(seq int64, topic string) bool {
	r := &c.record
	numbers := slices.Concat(r.Read, r.StartNow, r.Owed).of(topic).Union(r.Unknown.numbers())
	return numbers.Overlaps(Range{seq, End}) || c.Takes(topic)
}
