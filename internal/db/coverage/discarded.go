package coverage

import (
	"context"

	"github.com/postrider/postrider/internal/text/topics"
)

// A discard of unrouted messages holds for each route that gains their topic afterwards. The transaction in which
// a route gains it copies their open numbers from the shard's record to the cursor's. The route's leases then park
// these messages as discarded. A route that had the topic at the time of the discard copies nothing, and sends them.
//
// That transaction and the discard both lock the shard's record, so the later one sees the earlier one.

// Discards reads a shard's discarded messages for one transaction, at most once.
type Discards struct {
	Writer Writer
	shard  *Shard // without cursors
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
	return d.shard.record.Discarded, nil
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
	c.record.Discarded = map[string]Set{}
	for _, s := range all {
		numbers := s.Numbers.Intersect(c.open)
		if topics.Match(took, s.Topic) {
			numbers = numbers.Intersect(before[s.Topic])
		}
		if numbers != nil && c.Takes(s.Topic) {
			c.record.Discarded[s.Topic] = c.record.Discarded[s.Topic].Union(numbers)
		}
	}
	return nil
}

// ToDiscard returns the open numbers at which the route discards a message of the topic.
func (c *Cursor) ToDiscard(topic string) Set { return c.record.Discarded[topic].Intersect(c.open) }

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
			if numbers.Has(m.Seq) {
				n++
			}
		})
	})
	return n, err
}
