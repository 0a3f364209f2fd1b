package sweep

import "time"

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
