// Package inflight tracks the messages that a lease has handed out, and decides how many it reads next,
// for all stores. Its types do no I/O and are not safe for concurrent use.
package inflight

import (
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	// exactRanges is how many ranges are cheap enough to save without padding.
	exactRanges = 8
	// maxPadding limits the padding after one message, because retention cannot delete it.
	maxPadding = 1024
)

// Numbers is the set of unsettled messages that a lease has read from the message table.
//
// Each settle rewrites the whole set, and interleaved topics would split it into one range per message.
// So would the holes that a reshard leaves. The saved set is therefore padded: these numbers stay in it
// until the message before them is settled. The next lease reads and skips them again. Padding is decided
// when a number is read, so a number that was saved as done never becomes unsettled again.
//
// The zero value is an empty set.
type Numbers struct {
	padded  numset.Set
	padding map[int64]uint64 // a bitmap: n is bit n%64 of element n/64
	highest int64            // of all messages that were added
}

// Add adds messages of the route.
func (s *Numbers) Add(first, last int64) {
	s.padded.Add(first, last)
	s.highest = max(s.highest, last)
}

// Skip records that the lease has read a message of another topic.
func (s *Numbers) Skip(seq int64) {
	fragmented := len(s.padding) > 0 || len(s.padded.Ranges()) > exactRanges
	if !fragmented || seq-s.highest > maxPadding || !s.padded.Has(seq-1) {
		return
	}
	if s.padding == nil {
		s.padding = map[int64]uint64{}
	}
	s.padding[seq/64] |= bit(seq)
	s.padded.Add(seq, seq)
}

// SkipHole records that the lease has passed numbers that will never have a row.
func (s *Numbers) SkipHole(hole numset.Range) {
	if hole.Last-s.highest > maxPadding {
		return // the range ends here in any case
	}
	for seq := hole.First; seq <= hole.Last; seq++ {
		s.Skip(seq)
	}
}

// Has reports whether seq is an unsettled message of the route.
func (s *Numbers) Has(seq int64) bool { return s.padded.Has(seq) && !s.isPadding(seq) }

// Empty reports whether all messages are settled.
func (s *Numbers) Empty() bool { return s.padded.Empty() }

// Overlaps reports whether the padded set has one of the numbers.
func (s *Numbers) Overlaps(numbers *numset.Set) bool { return s.padded.Overlaps(numbers) }

// Without returns the padded set that a settle of these messages saves.
func (s *Numbers) Without(settled []numset.Range) numset.Set {
	rest := s.padded.Clone()
	for _, r := range settled {
		rest.Remove(r.First, s.endOfPadding(r.Last))
	}
	return rest
}

// Remove removes settled messages and their padding.
func (s *Numbers) Remove(settled []numset.Range) {
	for _, r := range settled {
		end := s.endOfPadding(r.Last)
		s.padded.Remove(r.First, end)
		for seq := end; seq > r.Last; seq-- {
			if s.padding[seq/64] &^= bit(seq); s.padding[seq/64] == 0 {
				delete(s.padding, seq/64)
			}
		}
	}
}

func (s *Numbers) endOfPadding(seq int64) int64 {
	for s.isPadding(seq + 1) {
		seq++
	}
	return seq
}

func (s *Numbers) isPadding(seq int64) bool { return s.padding[seq/64]&bit(seq) != 0 }

func bit(seq int64) uint64 { return 1 << (seq & 63) }

// Settled returns the numbers in the message table that have an outcome now.
func Settled(outcomes []storage.Outcome) []numset.Range {
	numbers := make([]int64, 0, len(outcomes))
	for i := range outcomes {
		if o := &outcomes[i]; !o.Delivery.Parked && !o.Returned() {
			numbers = append(numbers, o.Delivery.Seq)
		}
	}
	slices.Sort(numbers)
	var ranges []numset.Range
	for _, n := range numbers {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Last+1 >= n {
			ranges[last].Last = n
		} else {
			ranges = append(ranges, numset.Range{First: n, Last: n})
		}
	}
	return ranges
}
