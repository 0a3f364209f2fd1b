// Package numset provides sets of sequence numbers. It stores them as ranges.
package numset

import (
	"cmp"
	"iter"
	"slices"
	"sort"
)

// Range holds the numbers from First to Last, including both.
type Range struct{ First, Last int64 }

// Len returns how many numbers the range has.
func (r Range) Len() int64 { return r.Last - r.First + 1 }

// Set is a set of numbers. It is stored as sorted ranges that neither overlap nor touch. The
// zero value is an empty set. A Set is not safe for concurrent use.
type Set struct{ ranges []Range }

// Of returns the set of the given ranges. They may be in any order. Empty ranges are ignored.
func Of(ranges ...Range) Set {
	var s Set
	for _, r := range ranges {
		s.Add(r.First, r.Last)
	}
	return s
}

// Add adds the numbers from first to last to the set.
func (s *Set) Add(first, last int64) {
	if first > last {
		return
	}
	// Ranges i to j-1 overlap or touch the new one.
	i := sort.Search(len(s.ranges), func(i int) bool { return s.ranges[i].Last >= first-1 })
	j := i
	for j < len(s.ranges) && s.ranges[j].First <= last+1 {
		first = min(first, s.ranges[j].First)
		last = max(last, s.ranges[j].Last)
		j++
	}
	s.ranges = slices.Replace(s.ranges, i, j, Range{first, last})
}

// Remove removes the numbers from first to last from the set.
func (s *Set) Remove(first, last int64) {
	if first > last {
		return
	}
	i := sort.Search(len(s.ranges), func(i int) bool { return s.ranges[i].Last >= first })
	j := i
	var rest []Range
	for j < len(s.ranges) && s.ranges[j].First <= last {
		if r := s.ranges[j]; r.First < first {
			rest = append(rest, Range{r.First, first - 1})
		}
		if r := s.ranges[j]; r.Last > last {
			rest = append(rest, Range{last + 1, r.Last})
		}
		j++
	}
	// Move the shorter side, or emptying a set from its front would take quadratic time.
	if fewer := j - i - len(rest); fewer >= 0 && i < len(s.ranges)-j {
		copy(s.ranges[i+fewer:], rest)
		copy(s.ranges[fewer:], s.ranges[:i])
		s.ranges = s.ranges[fewer:]
		return
	}
	s.ranges = slices.Replace(s.ranges, i, j, rest...)
}

// Has reports whether n is in the set.
func (s *Set) Has(n int64) bool {
	i := sort.Search(len(s.ranges), func(i int) bool { return s.ranges[i].Last >= n })
	return i < len(s.ranges) && s.ranges[i].First <= n
}

// Len returns how many numbers the set has.
func (s *Set) Len() int64 {
	var n int64
	for _, r := range s.ranges {
		n += r.Len()
	}
	return n
}

// Overlaps reports whether the two sets have a number in common.
func (s *Set) Overlaps(o *Set) bool {
	for _, r := range o.ranges {
		i, _ := slices.BinarySearchFunc(s.ranges, r.First, func(have Range, n int64) int { return cmp.Compare(have.Last, n) })
		if i < len(s.ranges) && s.ranges[i].First <= r.Last {
			return true
		}
	}
	return false
}

// Empty reports whether the set has no number.
func (s *Set) Empty() bool { return len(s.ranges) == 0 }

// Ranges returns the set's ranges in order. The slice belongs to the set: do not write to it,
// and do not use it after the next change.
func (s *Set) Ranges() []Range { return s.ranges }

// All yields the numbers in order.
func (s *Set) All() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for _, r := range s.ranges {
			for n := r.First; n <= r.Last; n++ {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// UpTo returns the set of the numbers that are at most n.
func (s *Set) UpTo(n int64) Set {
	var out Set
	for _, r := range s.ranges {
		if r.First > n {
			break
		}
		out.ranges = append(out.ranges, Range{r.First, min(r.Last, n)})
	}
	return out
}

// Clone returns a copy that shares no memory with the set.
func (s *Set) Clone() Set { return Set{slices.Clone(s.ranges)} }
