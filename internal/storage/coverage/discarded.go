package coverage

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/text/topics"
)

// A discard of unrouted messages holds for each route that gains their topic afterwards. The transaction in which
// a route gains it copies their open numbers from the shard's record to the cursor's. The route's leases then park
// these messages as discarded. A route that had the topic at the time of the discard copies nothing, and sends them.
//
// A message is also unrouted if one route owes it, although another has taken it. Its discard holds only for the
// routes that owed it.
//
// That transaction and the discard both lock the shard's record, so the later one sees the earlier one.

// Inherited has the discards that a route has copied, by topic.
type Inherited map[string]spans

// Has reports whether the message was discarded. Its number does not tell, because a sequence can be set back.
func (all Inherited) Has(topic string, seq, createdAt int64) bool {
	return slices.ContainsFunc(all[topic], func(s span) bool { return createdAt <= s.Newest && s.Numbers.Has(seq) })
}

// describeDiscard records who takes and who owes the messages. Later that cannot be told, because a route that
// parks them as discarded has read them, too.
func (s *Shard) describeDiscard(d *span, newest int64) {
	taken := s.record.Removed.of(d.Topic)
	for _, c := range s.counted {
		numbers := slices.Concat(c.read(), c.record.Unknown, spans{{Topics: c.Wanted(), Numbers: c.open}}).of(d.Topic)
		if c.Stored == "" { // this transaction may have created it
			numbers = numbers.Minus(c.open)
		}
		if s.outcomesCount(c, d.Topic) {
			taken = taken.Union(numbers)
		}
	}
	d.Newest, d.Taken = newest, d.Numbers.Intersect(taken)
	for _, c := range s.counted {
		if s.missed(c, d.Topic).Intersect(d.Taken) != nil {
			d.Debtors = append(d.Debtors, c.Route)
		}
	}
}

// incomplete reports whether a release up to v0.7.0 has stored the discard.
func (s span) incomplete() bool { return s.Newest == 0 }

// completeDiscards describes such discards, before any route inherits them. Their At is rounded down.
func (s *Shard) completeDiscards() {
	for i, d := range s.record.Discarded {
		if d.incomplete() {
			s.describeDiscard(&s.record.Discarded[i], d.At+time.Second.Microseconds())
		}
	}
}

// Discards reads a shard's discarded messages for one transaction, at most once.
type Discards struct {
	Writer Writer
	shard  *Shard // only its record is used
}

func (d *Discards) spans(ctx context.Context, shard int) (spans, error) {
	if d.shard == nil {
		if err := d.Writer.LockShard(ctx, shard); err != nil {
			return nil, err
		}
		d.shard = &Shard{Number: shard}
		if err := d.shard.readRecord(ctx, d.Writer); err != nil {
			return nil, err
		}
	}
	var err error
	if slices.ContainsFunc(d.shard.record.Discarded, span.incomplete) {
		err = changeShard(ctx, d.Writer, shard, func(s *Shard) error { d.shard = s; return nil })
	}
	return d.shard.record.Discarded, err
}

// InheritDiscards follows Acquire, and tells r what to discard. r may be nil. If changed is true, the store saves
// Stored with the lease.
func (c *Cursor) InheritDiscards(ctx context.Context, r *Request, d *Discards) (changed bool, err error) {
	if err := c.inheritDiscards(ctx, d); err != nil {
		return false, err
	}
	if r != nil {
		r.Discarded = c.record.Discarded
	}
	return c.Encode(), nil
}

// inheritDiscards also forgets the numbers that are settled, and those that a repair has removed from the
// shard's record, because other messages have them now.
func (c *Cursor) inheritDiscards(ctx context.Context, d *Discards) error {
	took := c.took
	if c.onlyPrinted && !c.record.Debug {
		took = nil
	}
	if topics.Covers(took, c.Wanted()) && c.record.Discarded == nil {
		return nil
	}
	all, err := d.spans(ctx, c.Shard)
	if err != nil {
		return err
	}
	before := c.record.Discarded
	c.record.Discarded = Inherited{}
	for _, s := range all {
		spared := s.Taken
		if slices.Contains(s.Debtors, c.Route) {
			spared = spared.Minus(c.record.Owed.of(s.Topic))
		}
		numbers := s.Numbers.Intersect(c.open).Minus(spared)
		if topics.Match(took, s.Topic) {
			numbers = numbers.Intersect(before[s.Topic].numbers())
		}
		if numbers != nil && c.Takes(s.Topic) {
			c.record.Discarded[s.Topic] = append(c.record.Discarded[s.Topic], span{Numbers: numbers, Newest: s.Newest})
		}
	}
	return nil
}

// ToDiscard returns the open numbers at which the route discards a message of the topic.
func (c *Cursor) ToDiscard(topic string) Set {
	return c.record.Discarded[topic].numbers().Intersect(c.open)
}

// anyToDiscard returns the numbers of ToDiscard for all topics.
func (c *Cursor) anyToDiscard() (numbers Set) {
	for topic := range c.record.Discarded {
		numbers = numbers.Union(c.ToDiscard(topic))
	}
	return numbers
}

// CountToDiscard counts the messages of ToDiscard, among the first limit at such numbers.
func (s *Shard) CountToDiscard(ctx context.Context, r Reader, c *Cursor, limit int) (n int64, err error) {
	_, err = s.eachGroup(ctx, r, c.anyToDiscard(), limit, func(g Group) error {
		numbers := c.ToDiscard(g.Topic)
		if !numbers.Overlaps(g.Range) {
			return nil
		}
		return r.Messages(ctx, s.Number, g.Range, g.Topic, func(m Message) {
			if numbers.Has(m.Seq) && c.record.Discarded.Has(g.Topic, m.Seq, m.CreatedAt) {
				n++
			}
		})
	})
	return n, err
}
