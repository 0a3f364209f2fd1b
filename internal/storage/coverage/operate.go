package coverage

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/text/topics"
)

// Selection has the topics of the messages that an operator has selected, by number.
type Selection map[int64]string

// byTopic returns the sorted numbers of each topic.
func (s Selection) byTopic() map[string][]int64 {
	all := map[string][]int64{}
	for seq, topic := range s {
		all[topic] = append(all[topic], seq)
	}
	for _, seqs := range all {
		slices.Sort(seqs)
	}
	return all
}

// spanOf returns a span that includes exactly these messages. To stay small, it also has the numbers
// between them, if those are among seen and belong to other topics. newest is the latest time of enqueueing.
func spanOf(ctx context.Context, r Reader, shard int, topic string, seqs []int64, seen Set) (s span, newest int64, err error) {
	s, previous := span{Topic: topic}, int64(0)
	if len(seqs) == 0 {
		return s, 0, nil
	}
	err = r.Messages(ctx, shard, Range{seqs[0], seqs[len(seqs)-1]}, topic, func(m Message) {
		if _, selected := slices.BinarySearch(seqs, m.Seq); !selected {
			previous = 0
			return
		}
		first := m.Seq
		if previous > 0 && seen.Contains(Range{previous, m.Seq}) {
			first = previous
		}
		s.Numbers, previous = s.Numbers.extend(Range{first, m.Seq}, 1), m.Seq
		newest = max(newest, m.CreatedAt)
	})
	return s, newest, err
}

// Replay divides messages that are not parked into those that the route sends again, and those that it
// has passed over. It records the latter as read, so the store must park them in the same transaction.
// Of the messages that start: now has left out, it takes only those that another route has dropped.
// The transaction has locked the cursor.
func Replay(ctx context.Context, w Writer, shard int, route string, selected Selection) (again, first []int64, err error) {
	c, err := ReadCursor(ctx, w, shard, route)
	if c == nil {
		return nil, nil, err
	}
	for topic, seqs := range selected.byTopic() {
		if !c.Takes(topic) {
			continue
		}
		states, leftOut, n := c.States(topic), c.LeftOut(topic), len(first)
		var older []int64
		for _, seq := range seqs {
			switch states.At(seq) {
			case Sent, Unknown:
				again = append(again, seq)
			case Skipped:
				first = append(first, seq)
			case Unlisted:
				if leftOut.Has(seq) {
					older = append(older, seq)
				}
			}
		}
		inherited, err := droppedAmong(ctx, w, shard, topic, older)
		if err != nil {
			return nil, nil, err
		}
		first = append(first, inherited...)
		slices.Sort(first[n:])
		s, _, err := spanOf(ctx, w, shard, topic, first[n:], Between(0, End).Minus(c.open))
		if err != nil {
			return nil, nil, err
		}
		c.record.Read = c.record.Read.with(s)
	}
	slices.Sort(again)
	slices.Sort(first)
	if first != nil && c.Encode() {
		err = w.SaveCursor(ctx, c)
	}
	return again, first, err
}

// Discard gives up those of the messages that are unrouted, and returns their numbers. See discarded.go.
func Discard(ctx context.Context, w Writer, shard int, selected Selection) (changed []int64, err error) {
	if len(selected) == 0 {
		return nil, nil
	}
	err = changeShard(ctx, w, shard, func(s *Shard) error {
		for topic, seqs := range selected.byTopic() {
			seqs = slices.DeleteFunc(seqs, s.Resolved(topic).Has)
			discarded, newest, err := spanOf(ctx, w, shard, topic, seqs, s.seen())
			if err != nil {
				return err
			}
			discarded.At = s.Now - s.Now%time.Second.Microseconds() // the transactions of one command share spans
			s.describeDiscard(&discarded, newest)
			s.record.Discarded, changed = s.record.Discarded.with(discarded), append(changed, seqs...)
		}
		return nil
	})
	slices.Sort(changed)
	return changed, err
}

// Progress is a cursor's position, and its unsettled numbers including gaps.
type Progress struct {
	Pos       int64
	Unsettled numset.Set
}

// DiscardPending returns those of the messages that are pending on the route, and the progress in which
// they are settled. Relays read all rows above the position, so it moves past the last of them, and the
// other unread numbers up to there become unsettled.
//
// The transaction has locked the cursor. It must park the messages, save the progress and revoke the lease.
func DiscardPending(ctx context.Context, w Writer, shard int, route string, selected Selection) (pending []int64, p Progress, err error) {
	if len(selected) == 0 {
		return nil, p, nil
	}
	c, err := ReadCursor(ctx, w, shard, route)
	if c == nil {
		return nil, p, err
	}
	newTopic := false
	for topic, seqs := range selected.byTopic() {
		states := c.States(topic)
		seqs = slices.DeleteFunc(seqs, func(seq int64) bool { return states.At(seq) != Pending })
		pending = append(pending, seqs...)
		if len(seqs) > 0 && !topics.Match(c.Topics, topic) { // no lease has this topic yet, so they would count as skipped
			c.record.Read, newTopic = c.record.Read.with(span{Topic: topic, Numbers: setOfSorted(seqs)}), true
		}
	}
	if len(pending) == 0 {
		return nil, p, nil
	}
	slices.Sort(pending)
	p.Pos = max(c.Pos, pending[len(pending)-1])
	for _, r := range c.open.Intersect(Between(0, p.Pos)).Minus(setOfSorted(pending)) {
		p.Unsettled.Add(r[0], r[1])
	}
	if newTopic && c.Encode() {
		err = w.SaveCursor(ctx, c)
	}
	return pending, p, err
}

func setOfSorted(seqs []int64) (s Set) {
	for _, seq := range seqs {
		s = s.extend(Range{seq, seq}, 1)
	}
	return s
}

// Retire begins the removal of a route. unsent returns its parked messages without an outcome. These stop
// counting as read, because they would look sent once their rows are deleted. The shard's
// record takes over the others. The transaction has locked the route's cursors, and keeps cleaners out.
func Retire(ctx context.Context, w Writer, route string, unsent func(shard int) (numset.Set, error)) error {
	cursors, err := ReadCursors(ctx, w, AllShards, []string{route})
	if err != nil {
		return err
	}
	for _, c := range cursors {
		numbers, err := unsent(c.Shard)
		if err != nil {
			return err
		}
		r, parked := &c.record, SetOf(numbers)
		r.Current, r.Read, r.Unknown = r.Current.Minus(parked), r.Read.without(parked), r.Unknown.without(parked)
		c.Encode()
		if err = w.SaveCursor(ctx, c); err == nil {
			err = changeShard(ctx, w, c.Shard, c.copyOutcomes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyOutcomes adds the cursor's outcomes to the shard's record.
func (c *Cursor) copyOutcomes(s *Shard) error {
	list := &s.record.Removed
	if c.record.Debug {
		list = &s.record.RemovedDebug
	}
	outcomes := c.handled().without(c.open)
	*list, s.record.Survey.To = list.with(outcomes...), 0
	if s.sends {
		s.record.Removed = s.record.Removed.with(outcomes.within(c.record.DeletePrinted)...)
	}
	return nil
}
