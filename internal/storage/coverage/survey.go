package coverage

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
)

// survey is an index of unrouted messages, so that status need not read whole message tables. Relays
// build it in the background. Retention does not depend on it.
type survey struct {
	Basis    string `json:"basis"`              // identifies the routes and topics for which To holds
	To       int64  `json:"to"`                 // up to this number, all unrouted messages are among Suspects
	Suspects Set    `json:"suspects,omitempty"` // not all of them are unrouted
}

// surveyPage is how many messages one statement reads.
const surveyPage = 10_000

// basis changes whenever a resolved message may have become unrouted.
func (s *Shard) basis() string {
	var sum uint64
	for _, c := range slices.Concat(s.counted, s.printing) {
		h := fnv.New64a()
		fmt.Fprintf(h, "%q %q %q %d %d", c.Route, c.Topics, c.Wanted(), c.TopicsFrom, c.Started)
		if c.record.Debug && s.sends {
			fmt.Fprintf(h, " prints %q", c.record.DeletePrinted)
		}
		sum += h.Sum64()
	}
	return fmt.Sprintf("%x", sum)
}

// candidates returns the numbers that may have unrouted messages.
func (s *Shard) candidates() (suspects, unsurveyed Set) {
	v := s.record.Survey
	if v.Basis != s.basis() || v.To > s.Tail {
		v.To = 0
	}
	possible := Between(s.Floor, s.Tail).Minus(s.Resolved(EveryTopic))
	return v.Suspects.Intersect(possible), Between(v.To, End).Intersect(possible)
}

// eachGroup reads at most limit messages, from the lowest number on. It returns the numbers that are left.
func (s *Shard) eachGroup(ctx context.Context, r Reader, numbers Set, limit int, each func(Group) error) (Set, error) {
	for numbers = numbers.coarse(); len(numbers) > 0 && limit > 0; {
		page := min(limit, surveyPage)
		groups, err := r.Topics(ctx, s.Number, numbers[0], page)
		if err != nil {
			return nil, err
		}
		rows, last := 0, int64(0)
		for _, g := range groups {
			rows, last = rows+int(g.All), max(last, g.Range[1])
			if err := each(g); err != nil {
				return nil, err
			}
		}
		if limit -= rows; rows < page {
			last = numbers[0][1]
		}
		numbers = numbers.Minus(Between(0, last))
	}
	return numbers, nil
}

// eachUnrouted is eachGroup for the unrouted messages alone. It leaves out those that are printed on
// purpose: they can be so many that they would hide the others.
func (s *Shard) eachUnrouted(ctx context.Context, r Reader, numbers Set, limit int, each func(Group)) (Set, error) {
	return s.eachGroup(ctx, r, numbers, limit, func(g Group) error {
		switch resolved := s.Resolved(g.Topic).Union(s.printed(g.Topic)); {
		case g.Unexpired == 0 || resolved.Contains(g.Range):
		case !resolved.Overlaps(g.Range):
			each(g)
		default:
			return r.Messages(ctx, s.Number, g.Range, g.Topic, func(m Message) {
				if !m.Expired && !resolved.Has(m.Seq) {
					each(Group{Topic: g.Topic, Range: Range{m.Seq, m.Seq}, All: 1, Unexpired: 1, Newest: m.CreatedAt})
				}
			})
		}
		return nil
	})
}

// FindUnrouted reports each unrouted message once. It reads up to limit messages that the survey suspects,
// and the newest lookBack of those that it has not reached. complete is false if there are more.
func (s *Shard) FindUnrouted(ctx context.Context, r Reader, limit, lookBack int, each func(Group)) (complete bool, err error) {
	suspects, unsurveyed := s.candidates()
	edge := s.Tail - int64(lookBack)
	if _, err := s.eachUnrouted(ctx, r, suspects.Union(unsurveyed).Minus(Between(0, edge)), lookBack, each); err != nil {
		return false, err
	}
	older := Between(0, edge)
	suspects = suspects.Intersect(older).coarse()
	left, err := s.eachUnrouted(ctx, r, suspects, limit, each)
	return len(left) == 0 && len(unsurveyed.Intersect(older).Minus(suspects)) == 0, err
}

// HasUnknown reports whether the route has messages in the state Unknown. It says yes in doubt.
func (s *Shard) HasUnknown(ctx context.Context, r Reader, c *Cursor) (found bool, err error) {
	unknown := c.record.Unknown.without(Between(0, s.Floor))
	left, err := s.eachGroup(ctx, r, unknown.numbers(), 1000, func(g Group) error {
		found = found || c.Takes(g.Topic) && unknown.of(g.Topic).Overlaps(g.Range)
		return nil
	})
	return found || len(left) > 0, err
}

// Survey extends the shard's index of unrouted messages by some pages. more means that it is not done.
func Survey(ctx context.Context, t Tables, shard int) (more bool, err error) {
	s, err := ReadShard(ctx, t, shard)
	if err != nil {
		return false, err
	}
	seen := s.seen()
	suspects, unsurveyed := s.candidates()
	if len(seen) == 0 {
		return false, nil
	}
	next := survey{Basis: s.basis(), To: seen[len(seen)-1][1]}
	if unsurveyed = unsurveyed.Intersect(Between(0, next.To)); len(suspects)+len(unsurveyed) == 0 {
		return false, nil
	}
	var found Set
	note := func(g Group) { found = append(found, g.Range) }
	unchecked, err := s.eachUnrouted(ctx, t, suspects, surveyPage, note)
	if err != nil {
		return false, err
	}
	cleared := len(found) == 0 && len(unchecked) > 0
	left, err := s.eachUnrouted(ctx, t, unsurveyed, 10*surveyPage, note)
	if err != nil {
		return false, err
	}
	if len(left) > 0 {
		next.To = left[0][0] - 1
	}
	// A message may still appear in a gap, and one that is owed has no outcome yet.
	undecided := Between(0, End).Minus(seen)
	for c, debts := range s.debts {
		undecided = undecided.Union(debts.numbers().Intersect(c.open))
	}
	next.Suspects = unchecked.Union(found).Union(undecided.Intersect(Between(0, next.To))).coarse()
	if len(unsurveyed) == 0 && slices.Equal(next.Suspects, s.record.Survey.Suspects) {
		return false, nil
	}
	return cleared || len(left) > 0, t.Write(ctx, func(w Writer) error {
		return changeShard(ctx, w, shard, func(now *Shard) error {
			if now.Stored == s.Stored && next.To <= now.Tail { // no other relay, operator or server came between
				now.record.Survey = next
			}
			return nil
		})
	})
}
