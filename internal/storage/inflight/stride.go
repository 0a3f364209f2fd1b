package inflight

// widen is the factor by which a page grows after a page without a row that matters.
const widen = 4

// Stride computes how many rows of a log to read at a time if only some of them matter to the reader.
// It remembers how many rows the last page had for each row that mattered. The zero value begins with one.
type Stride struct{ rows int }

// Page returns how many rows to read to find about most rows that matter. It returns at most
// limit.
func (s *Stride) Page(most, limit int) int { return min(most*max(s.rows, 1), limit) }

// Saw notes the last page. It had the given number of rows, and matter of them mattered.
func (s *Stride) Saw(rows, matter, limit int) {
	switch {
	case matter > 0:
		s.rows = rows / matter
	case rows > 0:
		s.rows = min(widen*max(s.rows, 1), limit)
	}
}
