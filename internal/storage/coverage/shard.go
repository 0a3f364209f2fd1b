package coverage

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Each shard has a record of its own, with the outcomes of removed routes, the unrouted messages that were
// discarded, and an index of the unrouted ones for status. PostgreSQL stores it in the table retention. The
// other stores use postrider_meta, because MySQL grants privileges per table.

// Shard combines the records of all routes on one shard. It is not safe for concurrent use.
type Shard struct {
	ShardRow
	Number  int
	Cursors []*Cursor

	record   shardRecord
	counted  []*Cursor // whose outcomes count
	printing []*Cursor // that name their topics, but whose outcomes do not count
	sends    bool      // some route does more than print, or did so
	handled  spans     // by counted and by removed routes
	debts    map[*Cursor]spans
	resolved map[string]Set // caches Resolved
}

// shardRecord is ShardRow.Stored.
type shardRecord struct {
	Removed      spans  `json:"removed,omitempty"`       // handled by routes that no longer exist
	RemovedDebug spans  `json:"removed_debug,omitempty"` // the same for routes that only printed
	Discarded    spans  `json:"discarded,omitempty"`     // unrouted, until an operator discarded them
	Survey       survey `json:"survey,omitzero"`
}

// ReadShard reads the cursors first, so it misses no route that is being removed.
func ReadShard(ctx context.Context, r Reader, shard int) (s *Shard, err error) {
	s = &Shard{Number: shard, debts: map[*Cursor]spans{}, resolved: map[string]Set{}}
	if s.Cursors, err = ReadCursors(ctx, r, shard, nil); err != nil {
		return nil, err
	}
	if err := s.readRecord(ctx, r); err != nil {
		return nil, err
	}
	s.handled = slices.Clone(s.record.Removed)
	s.sends = len(s.handled) > 0 || slices.ContainsFunc(s.Cursors, func(c *Cursor) bool { return !c.record.Debug })
	for _, c := range s.Cursors {
		if !c.record.Debug || !s.sends {
			s.count(c, c.handled(), c.debts())
		}
	}
	if s.sends {
		s.addPrinting()
	} else {
		s.handled = append(s.handled, s.record.RemovedDebug...)
	}
	return s, nil
}

func (s *Shard) readRecord(ctx context.Context, r Reader) (err error) {
	if s.ShardRow, err = r.Shard(ctx, s.Number); err == nil && s.Stored != "" {
		err = json.Unmarshal([]byte(s.Stored), &s.record)
	}
	if err != nil {
		return fmt.Errorf("read the coverage of shard %d: %w", s.Number, err)
	}
	return nil
}

// count adds a route whose outcomes count.
func (s *Shard) count(c *Cursor, handled, debts spans) {
	s.counted = append(s.counted, c)
	s.handled = append(s.handled, handled...)
	if debts != nil {
		s.debts[c] = debts
	}
}

// changeShard locks, changes and saves the shard's record.
func changeShard(ctx context.Context, w Writer, shard int, change func(*Shard) error) error {
	if err := w.LockShard(ctx, shard); err != nil {
		return err
	}
	s, err := ReadShard(ctx, w, shard)
	if err != nil {
		return err
	}
	s.completeDiscards()
	if err := change(s); err != nil {
		return err
	}
	r, gone := &s.record, Between(0, s.Floor)
	r.Removed, r.RemovedDebug, r.Discarded = r.Removed.without(gone), r.RemovedDebug.without(gone), r.Discarded.without(gone)
	return w.SaveShard(ctx, shard, encode(r))
}

// Resolved returns the numbers at which a message of the topic needs no operator: some route handles it,
// and no route that owes it has passed it over. Any other message is unrouted until it expires.
func (s *Shard) Resolved(topic string) Set {
	numbers, known := s.resolved[topic]
	if !known {
		numbers = s.handled.of(topic)
		for c := range s.debts {
			numbers = numbers.Minus(s.missed(c, topic))
		}
		numbers = numbers.Union(s.record.Discarded.of(topic))
		s.resolved[topic] = numbers
	}
	return numbers
}

// missed returns the numbers that the route owes and will not read. For EveryTopic they are too many.
func (s *Shard) missed(c *Cursor, topic string) Set {
	if topic == EveryTopic {
		return s.debts[c].numbers()
	}
	return s.debts[c].of(topic).Minus(c.handled().of(topic))
}

// Deletable returns the numbers at which the records allow deleting a message of the topic. The store
// also checks its age, and that no route has it open or parked. The records must be at least as new as
// that check, because a relay marks a late message before it settles it.
func (s *Shard) Deletable(topic string, retention time.Duration) Set {
	since := s.Now - retention.Microseconds()
	numbers, discarded := s.Resolved(topic), s.record.Discarded.since(since)
	if topic == EveryTopic {
		numbers = numbers.Minus(discarded.numbers())
	}
	for _, c := range s.counted {
		if late := c.record.Late.since(since).numbers(); late != nil {
			if topic != EveryTopic {
				late = late.Intersect(c.read().of(topic))
			}
			numbers = numbers.Minus(late)
		}
	}
	return numbers.Minus(discarded.of(topic))
}

// seen returns the numbers at which no message can still appear.
func (s *Shard) seen() (numbers Set) {
	for _, c := range s.Cursors {
		numbers = numbers.Union(Between(0, c.Pos).Minus(c.open))
	}
	return numbers
}
