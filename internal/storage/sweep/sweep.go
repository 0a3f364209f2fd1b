// Package sweep pages through a store's tables for retention. It decides which page comes next, and
// when to look again at messages that could not be deleted before. The store decides which rows of a
// page may go, and deletes them. The types are not safe for concurrent use.
package sweep

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Tables is what Clean needs from a store. Each function handles one page. more means that it is
// worth calling again at once.
type Tables struct {
	Shards      int
	CleanLog    func(ctx context.Context, shard int, keep storage.Retention) (deleted int64, more bool, err error)
	CleanParked func(ctx context.Context, keep storage.Retention) (deleted int64, more bool, err error)
}

// mostParkedPages is how many pages of parked messages one call looks through for something to delete. Such a
// page costs far less than those of the message tables, which each call repeats.
const mostParkedPages = 100

// Clean deletes from one page of each shard's message table, and from one page of parked messages. It stops at
// the first error, and returns what was deleted until then. See storage.Store.
func Clean(ctx context.Context, t Tables, keep storage.Retention) (storage.Cleaned, error) {
	var total storage.Cleaned
	if keep.Sent >= 0 {
		for shard := range t.Shards {
			deleted, more, err := t.CleanLog(ctx, shard, keep)
			if err != nil {
				return total, fmt.Errorf("delete old messages of shard %d: %w", shard, err)
			}
			total.Log += deleted
			total.More = total.More || more
		}
	}
	deleted, more, err := t.CleanParked(ctx, keep)
	for page := 1; page < mostParkedPages && err == nil && more && deleted == 0; page++ {
		deleted, more, err = t.CleanParked(ctx, keep)
	}
	if err != nil {
		return total, fmt.Errorf("delete old parked messages: %w", err)
	}
	total.Parked = deleted
	total.More = total.More || more
	return total, nil
}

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
	// Rows is how many rows the store has looked at, and Deleted how many of them it has deleted.
	Rows    int
	Deleted int64
}

// mostInVain is how many leftovers a sweep looks at, on pages that free nothing, before it rests. So a turn costs the
// same however many messages stay, as for a route that nobody serves, and new messages do not wait for it.
const mostInVain = 10_000

// Log chooses the pages of one shard's message table. It goes forward through the new messages, and
// from time to time through the leftovers. The store keeps the Progress. The zero value is ready.
type Log struct {
	leftovers sweep
	upTo      int64     // where that sweep ends
	again     bool      // the current page belongs to it
	inVain    int       // see mostInVain
	restUntil time.Time // when it goes on
	mayRest   bool      // a sweep has ended, or the first one has jumped
}

// Next returns the page to clean. The store then calls Step or Fail, or Next to repeat the page.
func (l *Log) Next(p Progress) Page {
	if p.Done < l.upTo { // the numbers were reset, so the sweep has seen other messages
		l.leftovers.stop()
	}
	if !l.leftovers.running && p.HasLeftovers() {
		l.leftovers.beginIfDue(p.Low)
		l.upTo, l.inVain = p.Done, 0
	}
	if l.again = l.leftovers.running && !time.Now().Before(l.restUntil); l.again {
		return Page{After: l.leftovers.beginPage(), UpTo: l.upTo, Again: true}
	}
	return Page{After: p.Done, UpTo: lastNumber}
}

// Step returns the progress after the page that Next has returned for p. more means that another page
// is worth cleaning at once.
func (l *Log) Step(p Progress, found Found) (next Progress, more bool) {
	if l.again {
		free := l.leftovers.step(found.Last, found.FirstNeeded, found.Full)
		p.Low = max(p.Low, free)
		l.restIfInVain(found)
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

// restIfInVain follows each page of leftovers. The first sweep jumps to a random place before it rests. Otherwise a process
// that runs only once, or is often restarted, would never reach the later leftovers.
func (l *Log) restIfInVain(found Found) {
	if found.Deleted == 0 {
		l.inVain += found.Rows
	}
	switch {
	case !l.leftovers.running:
		l.mayRest = true
	case l.inVain < mostInVain:
	case l.mayRest:
		l.inVain, l.restUntil = 0, time.Now().Add(minPause)
	default:
		l.inVain, l.mayRest = 0, true
		l.leftovers.skip(rand.Int64N(max(l.upTo-l.leftovers.position, 1)))
	}
}

// Fail notes that the page has failed. If it has leftovers, they wait for the next sweep.
func (l *Log) Fail() {
	if l.again {
		l.leftovers.fail()
	}
}

// Line is the parked messages of one state on one shard of one route.
type Line struct {
	Route string
	Shard int
	State outbox.State
}

// Lines returns the lines whose messages are not kept forever. find returns those of one state that
// have any messages, so that empty ones cost no page.
func Lines(keep storage.Retention, find func(outbox.State) ([]Line, error)) ([]Line, error) {
	var lines []Line
	for _, state := range keep.Ends() {
		found, err := find(state)
		if err != nil {
			return nil, err
		}
		lines = append(lines, found...)
	}
	return lines, nil
}

// Parked chooses the pages of parked messages. It goes through one line after the other, and begins
// again from time to time. The zero value begins at once.
type Parked struct {
	sweep     sweep
	remaining []Line // the current one is the last
}

// Next returns the line to look at, and the number after which its next page begins. ok is false if
// it is not time for a page. Otherwise the store then calls Step or Fail. Next calls load once in
// each sweep.
func (p *Parked) Next(load func() ([]Line, error)) (line Line, after int64, ok bool, err error) {
	if !p.sweep.running {
		p.sweep.beginIfDue(0)
		if !p.sweep.running {
			return Line{}, 0, false, nil
		}
		p.remaining, err = load()
		if err != nil || len(p.remaining) == 0 {
			p.sweep.stop()
			return Line{}, 0, false, err
		}
	}
	return p.remaining[len(p.remaining)-1], p.sweep.beginPage(), true, nil
}

// Step notes the end of the page that Next has returned. last is its last number, and full means that
// the line may have more rows. Step reports whether another page follows.
func (p *Parked) Step(last int64, full bool) (more bool) {
	if full {
		p.sweep.endPage(last)
		return true
	}
	p.sweep.endPage(0)
	p.remaining = p.remaining[:len(p.remaining)-1]
	if len(p.remaining) == 0 {
		p.sweep.stop()
	}
	return p.sweep.running
}

// Fail notes that the page has failed. The next sweep begins with the first line again.
func (p *Parked) Fail() { p.sweep.fail() }

const (
	// The pause between two sweeps is minPause, or pauseFactor times the time that the last
	// sweep's pages took, if that is longer. It is never longer than maxPause. The pauses
	// between pages do not count, since they may be most of the time on a busy machine. If pages
	// took minutes, the machine was overloaded, and that says little about the number of
	// messages.
	minPause    = 10 * time.Second
	pauseFactor = 20
	maxPause    = 5 * time.Minute
)

// sweep goes through a range of numbers page by page, and begins again from time to time. The
// zero value begins at once.
type sweep struct {
	nextStart   time.Time     // earliest start of the next sweep
	running     bool          // a sweep is under way
	pageBegan   time.Time     // when the current page began; zero between pages
	pagesTook   time.Duration // time that the pages took so far
	position    int64         // last number of the previous page
	firstNeeded int64         // the lowest number that may still be needed; 0 if none was found yet
}

// beginIfDue starts a sweep after the given number, if it is time for one.
func (s *sweep) beginIfDue(after int64) {
	if !time.Now().Before(s.nextStart) {
		*s = sweep{running: true, position: after}
	}
}

// beginPage starts the next page and returns the number after which it begins.
func (s *sweep) beginPage() (after int64) {
	s.pageBegan = time.Now()
	return s.position
}

// step notes the end of a page. last is the page's last number, or 0 if nothing could be looked
// at. first is the lowest number on the page that is still needed, or 0 if there is none. more
// says whether there are more pages. After the last page the sweep ends, and step returns the
// number up to which nothing is needed. Before that it returns 0.
func (s *sweep) step(last, first int64, more bool) (free int64) {
	if s.firstNeeded == 0 {
		s.firstNeeded = first
	}
	s.endPage(last)
	if more && last > 0 {
		return 0
	}
	s.stop()
	if s.firstNeeded > 0 {
		return s.firstNeeded - 1
	}
	return last
}

// skip leaves numbers out, which count as needed.
func (s *sweep) skip(numbers int64) {
	s.firstNeeded = cmp.Or(s.firstNeeded, s.position+1)
	s.position += numbers
}

// endPage notes the end of a page.
func (s *sweep) endPage(last int64) {
	s.position = last
	if !s.pageBegan.IsZero() {
		s.pagesTook += time.Since(s.pageBegan)
		s.pageBegan = time.Time{}
	}
}

// stop ends the sweep if one is under way.
func (s *sweep) stop() {
	if s.running {
		pause := max(minPause, pauseFactor*s.pagesTook)
		s.nextStart = time.Now().Add(min(pause, maxPause))
		s.running = false
	}
}

// fail ends the sweep, if one is under way, because a page failed. The failed page's time does
// not count: the store may have hung, and that says nothing about the next sweep.
func (s *sweep) fail() {
	s.pageBegan = time.Time{}
	s.stop()
}
