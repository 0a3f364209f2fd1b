package simulation

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"
)

const forever = time.Duration(math.MaxInt64 / 2)

type span struct{ from, to time.Duration }

func (s span) overlaps(other span) bool { return s.from <= other.to && other.from <= s.to }

func (s span) contains(at time.Duration) bool { return s.from <= at && at <= s.to }

func (s span) length() time.Duration { return s.to - s.from }

// plus returns the span with a later end.
func (s span) plus(d time.Duration) span { return span{s.from, min(s.to+d, forever)} }

// within returns the part of s that lies in another span. If there is none, its length is negative.
func (s span) within(other span) span { return span{max(s.from, other.from), min(s.to, other.to)} }

// cover is a sorted list of spans that do not overlap.
type cover []span

func union(lists ...[]span) (merged cover) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range all {
		last := len(merged) - 1
		if last >= 0 && s.from <= merged[last].to {
			merged[last].to = max(merged[last].to, s.to)
		} else if s.length() >= 0 {
			merged = append(merged, s)
		}
	}
	return merged
}

// overlapping returns the spans that overlap another.
func (c cover) overlapping(in span) cover {
	rest := c[sort.Search(len(c), func(i int) bool { return c[i].to >= in.from }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].from > in.to })]
}

// gaps returns the parts of some spans that are not covered.
func (c cover) gaps(in ...span) (gaps []span) {
	for _, rest := range in {
		for _, s := range c.overlapping(rest) {
			if s.from > rest.from {
				gaps = append(gaps, span{rest.from, s.from})
			}
			rest.from = max(rest.from, s.to)
		}
		if rest.length() > 0 {
			gaps = append(gaps, rest)
		}
	}
	return gaps
}

func longest(all []span) (longest span) {
	for _, s := range all {
		if s.length() > longest.length() {
			longest = s
		}
	}
	return longest
}

// longestGap returns the longest part of a span that no other covers.
func longestGap(in span, covers ...[]span) span { return longest(union(covers...).gaps(in)) }
