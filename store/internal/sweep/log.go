package sweep

// lastNumber is greater than the number of any message. Adding 1 to it does not overflow.
const lastNumber = 1 << 62

// Progress says how far a shard's message table is cleaned. Low is never above Done.
type Progress struct {
	Low  int64 // no message is left up to this number
	Done int64 // up to this number, each message that is left was still needed when it was looked at
}

// HasLeftovers reports whether messages may be left up to Done.
func (p Progress) HasLeftovers() bool { return p.Low < p.Done }

// Page is a range of numbers. The store looks at as many of its first rows as it likes.
type Page struct {
	After, UpTo int64
	Again       bool // it holds leftovers, and not new messages
}

// Found is what a store has found on a page.
type Found struct {
	// Last is the number up to which the page is finished, or 0 if nothing is. Among new messages it is
	// the last one that is old enough, so that another page looks at the younger ones.
	Last int64
	// FirstNeeded is the lowest number that may still be needed, or 0 if there is none.
	FirstNeeded int64
	// Full means that the range may have more rows.
	Full bool
}

// Log chooses the pages of one shard's message table. It goes forward through the new messages, and
// from time to time through the leftovers. The store keeps the Progress. The zero value is ready.
type Log struct {
	leftovers sweep
}

// Next returns the page to clean. The store then calls Step or Fail, or Next to repeat the page.
func (l *Log) Next(p Progress) Page {
	if !l.leftovers.running && p.HasLeftovers() {
		l.leftovers.beginIfDue(p.Low)
	}
	if l.leftovers.running {
		return Page{After: l.leftovers.beginPage(), UpTo: p.Done, Again: true}
	}
	return Page{After: p.Done, UpTo: lastNumber}
}

// Step returns the progress after the page that Next has returned for p. more means that another page
// is worth cleaning at once.
func (l *Log) Step(p Progress, found Found) (next Progress, more bool) {
	if l.leftovers.running {
		free := l.leftovers.step(found.Last, found.FirstNeeded, found.Full)
		p.Low = max(p.Low, free)
		return p, true // the next page of leftovers, or new messages
	}
	if found.Last <= p.Done {
		return p, false
	}
	if !p.HasLeftovers() {
		p.Low = found.Last
		if found.FirstNeeded > 0 {
			p.Low = min(p.Low, found.FirstNeeded-1)
		}
	}
	p.Done = found.Last
	return p, found.Full
}

// Fail notes that the page has failed. The leftovers then wait for their next turn.
func (l *Log) Fail() { l.leftovers.fail() }
