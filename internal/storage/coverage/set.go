package coverage

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/text/topics"
)

// End is the highest message number.
const End = math.MaxInt64 - 1

// Range is a first and a last number.
type Range [2]int64

// Set is an immutable set of numbers: sorted ranges that neither overlap nor touch.
type Set []Range

// Between returns the numbers above after, up to last.
func Between(after, last int64) Set {
	if after, last = max(after, 0), min(last, End); after >= last {
		return nil
	}
	return Set{{after + 1, last}}
}

// SetOf converts a numset.Set.
func SetOf(numbers numset.Set) (s Set) {
	for _, r := range numbers.Ranges() {
		s = append(s, Between(max(r.First, 1)-1, r.Last)...)
	}
	return s
}

// SettledTo returns the number up to which none is unsettled.
func SettledTo(pos int64, unsettled numset.Set) int64 {
	if unsettled.Empty() {
		return pos
	}
	return min(pos, unsettled.Ranges()[0].First-1)
}

// from returns the index of the first range that ends at or after n.
func (s Set) from(n int64) int { return sort.Search(len(s), func(i int) bool { return s[i][1] >= n }) }

// Has reports whether n is in the set.
func (s Set) Has(n int64) bool { return s.Contains(Range{n, n}) }

// Contains reports whether all numbers of r are in the set.
func (s Set) Contains(r Range) bool {
	i := s.from(r[1])
	return i < len(s) && s[i][0] <= r[0]
}

// Overlaps reports whether some number of r is in the set.
func (s Set) Overlaps(r Range) bool {
	i := s.from(r[0])
	return i < len(s) && s[i][0] <= r[1]
}

// Union returns the numbers that are in either set. The ranges of o may overlap, and be in any order.
func (s Set) Union(o Set) (out Set) {
	if len(o) == 0 {
		return s
	}
	for _, r := range slices.SortedFunc(slices.Values(slices.Concat(s, o)), func(a, b Range) int { return cmp.Compare(a[0], b[0]) }) {
		out = out.extend(r, 1)
	}
	return out
}

// extend appends r to a set under construction, or joins it to the last range if that is within reach.
func (s Set) extend(r Range, reach int64) Set {
	if n := len(s) - 1; n >= 0 && r[0]-s[n][1] <= reach {
		s[n][1] = max(s[n][1], r[1])
		return s
	}
	return append(s, r)
}

// Minus returns the numbers that are not in o.
func (s Set) Minus(o Set) (out Set) {
	for _, r := range s {
		for i := o.from(r[0]); i < len(o) && o[i][0] <= r[1]; i++ {
			out = append(out, Between(r[0]-1, o[i][0]-1)...)
			r[0] = o[i][1] + 1
		}
		out = append(out, Between(r[0]-1, r[1])...)
	}
	return out
}

// Intersect returns the numbers that are in both sets.
func (s Set) Intersect(o Set) Set { return s.Minus(s.Minus(o)) }

// maxRanges bounds a set that may include too many numbers.
const maxRanges = 64

// coarse returns a superset with at most maxRanges ranges. It fills the smallest holes first.
func (s Set) coarse() Set {
	for reach := int64(2); len(s) > maxRanges; reach *= 2 {
		var joined Set
		for _, r := range s {
			joined = joined.extend(r, reach)
		}
		s = joined
	}
	return s
}

// span stands for the messages that have one of its numbers and one of its topics.
type span struct {
	Topics  []string `json:"topics,omitempty"` // patterns
	Topic   string   `json:"topic,omitempty"`  // or one literal topic, which may contain a star
	Numbers Set      `json:"numbers"`
	At      int64    `json:"at,omitempty"` // when retention began for them

	// Only discards have these; see discarded.go.
	Newest  int64    `json:"newest,omitempty"`  // none of the messages was enqueued later
	Taken   Set      `json:"taken,omitempty"`   // some route had sent them, or was going to
	Debtors []string `json:"debtors,omitempty"` // the routes that owed some of Taken
}

type spans []span

// EveryTopic asks for the numbers for which a statement holds whatever the topic is.
const EveryTopic = ""

func matches(patterns []string, topic string) bool {
	if topic == EveryTopic {
		return slices.Contains(patterns, "**")
	}
	return topics.Match(patterns, topic)
}

// of returns the numbers of the spans that include the topic.
func (all spans) of(topic string) (numbers Set) {
	for _, s := range all {
		if matches(s.Topics, topic) || s.Topic != "" && s.Topic == topic {
			numbers = numbers.Union(s.Numbers)
		}
	}
	return numbers
}

// numbers returns the numbers of all spans.
func (all spans) numbers() (numbers Set) {
	for _, s := range all {
		numbers = numbers.Union(s.Numbers)
	}
	return numbers
}

// with adds spans, and merges those that differ only in their numbers.
func (all spans) with(more ...span) spans {
	all = slices.Clone(all)
	for _, s := range more {
		i := slices.IndexFunc(all, func(o span) bool { return o.Topic == s.Topic && o.At == s.At && slices.Equal(o.Topics, s.Topics) })
		if i >= 0 {
			o := &all[i]
			o.Numbers, o.Taken, o.Newest = o.Numbers.Union(s.Numbers), o.Taken.Union(s.Taken), max(o.Newest, s.Newest)
			o.Debtors = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Debtors, s.Debtors))))
		} else if len(s.Numbers) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// without removes numbers from all spans.
func (all spans) without(numbers Set) (rest spans) {
	for _, s := range all {
		if s.Numbers = s.Numbers.Minus(numbers); len(s.Numbers) > 0 {
			rest = append(rest, s)
		}
	}
	return rest
}

// within returns what the spans say about these topics. It leaves out patterns that only overlap.
func (all spans) within(patterns []string) (rest spans) {
	for _, s := range all {
		if s.Topic != "" && !topics.Match(patterns, s.Topic) {
			continue
		}
		s.Topics = topics.Union(covered(s.Topics, patterns), covered(patterns, s.Topics))
		if s.Topic != "" || len(s.Topics) > 0 {
			rest = append(rest, s)
		}
	}
	return rest
}

// covered returns those of the patterns whose topics all match one of by.
func covered(patterns, by []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return !topics.Covers(by, []string{p}) })
}

// since returns the spans whose time is later than at.
func (all spans) since(at int64) spans {
	return slices.DeleteFunc(slices.Clone(all), func(s span) bool { return s.At <= at })
}
