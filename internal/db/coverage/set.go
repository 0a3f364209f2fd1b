package coverage

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/postrider/postrider/internal/numset"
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
