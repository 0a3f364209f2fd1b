package sweep

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressAfterNewMessages(t *testing.T) {
	for name, c := range map[string]struct {
		before Progress
		found  Found
		want   Progress
		more   bool
	}{
		"all are deleted":               {Progress{10, 10}, Found{Last: 20}, Progress{20, 20}, false},
		"a full page asks for the next": {Progress{10, 10}, Found{Last: 20, Full: true}, Progress{20, 20}, true},
		"one is still needed":           {Progress{10, 10}, Found{Last: 20, FirstNeeded: 15}, Progress{14, 20}, false},
		"the very first is needed":      {Progress{}, Found{Last: 20, FirstNeeded: 1}, Progress{0, 20}, false},
		"a young one is no leftover":    {Progress{10, 10}, Found{Last: 20, FirstNeeded: 25}, Progress{20, 20}, false},
		"earlier leftovers stay":        {Progress{5, 10}, Found{Last: 20}, Progress{5, 20}, false},
		"none is old enough":            {Progress{10, 10}, Found{FirstNeeded: 11, Full: true}, Progress{10, 10}, false},
		"nothing is above Done":         {Progress{10, 10}, Found{Last: 10, Full: true}, Progress{10, 10}, false},
	} {
		var l Log
		if got, more := l.Step(c.before, c.found); got != c.want || more != c.more {
			t.Errorf("%s: got %+v and %v, want %+v and %v", name, got, more, c.want, c.more)
		}
	}
}

func TestPagesOfLeftovers(t *testing.T) {
	type step struct {
		pause time.Duration
		page  Page // that Next must return
		found Found
		fails bool
		low   int64 // afterwards
	}
	again := func(after int64) Page { return Page{After: after, UpTo: 30, Again: true} }
	newMessages := Page{After: 30, UpTo: lastNumber}
	for name, steps := range map[string][]step{
		"all go, and no other sweep follows": {
			{page: again(10), found: Found{Last: 20, Full: true}, low: 10},
			{page: again(20), found: Found{Last: 30}, low: 30},
			{pause: maxPause, page: newMessages, low: 30},
		},
		"the next sweep begins at the first that stays, after a pause": {
			{page: again(10), found: Found{Last: 20, FirstNeeded: 15, Full: true}, low: 10},
			{page: again(20), found: Found{Last: 30, FirstNeeded: 25}, low: 14},
			{pause: minPause - 1, page: newMessages, low: 14},
			{pause: 1, page: again(14), found: Found{Last: 30}, low: 30},
		},
		"a page that shows nothing frees nothing": {
			{page: again(10), found: Found{Full: true}, low: 10},
			{page: newMessages, low: 10},
		},
		"a failure ends the sweep and frees nothing": {
			{page: again(10), found: Found{Last: 20, Full: true}, low: 10},
			{page: again(20), fails: true, low: 10},
			{page: newMessages, low: 10},
			{pause: minPause, page: again(10), found: Found{Last: 30}, low: 30},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l Log
				progress := Progress{Low: 10, Done: 30}
				for i, step := range steps {
					time.Sleep(step.pause)
					if got := l.Next(progress); got != step.page {
						t.Fatalf("step %d: the page is %+v, want %+v", i, got, step.page)
					}
					if step.fails {
						l.Fail()
						continue
					}
					var more bool
					progress, more = l.Step(progress, step.found)
					if progress != (Progress{Low: step.low, Done: 30}) || more != step.page.Again {
						t.Fatalf("step %d: got %+v and %v, want Low %d", i, progress, more, step.low)
					}
				}
			})
		})
	}
}

// leftovers is a message table in which all messages stay, unless they are free.
type leftovers struct {
	log      Log
	progress Progress
	free     func(seq int64) bool
	last     int64 // the highest number that was looked at in the latest turn
}

// turn cleans until no page is worth it, and returns how many rows it has looked at.
func (l *leftovers) turn() (rows int) {
	for more := true; more; {
		var found Found
		if page := l.log.Next(l.progress); page.Again {
			l.last = min(page.After+500, page.UpTo)
			found = Found{Last: l.last, Rows: int(l.last - page.After), Full: l.last < page.UpTo}
			if l.free(l.last) {
				found.Deleted = int64(found.Rows)
			} else {
				found.FirstNeeded = page.After + 1
			}
		}
		rows += found.Rows
		l.progress, more = l.log.Step(l.progress, found)
	}
	time.Sleep(minPause)
	return rows
}

func TestATurnCostsTheSameHoweverManyMessagesStay(t *testing.T) {
	for _, kept := range []int{20_000, 2_000_000} {
		synctest.Test(t, func(t *testing.T) {
			l := leftovers{progress: Progress{Done: int64(kept)}, free: func(int64) bool { return false }}
			if rows := l.turn(); rows > 2*mostInVain {
				t.Fatalf("the first turn looked at %d of %d messages", rows, kept)
			}
			for l.log.leftovers.running {
				l.turn()
			}
			for range kept / mostInVain {
				if rows := l.turn(); rows != mostInVain {
					t.Fatalf("a turn looked at %d of %d messages, want %d", rows, kept, mostInVain)
				}
				l.progress.Done += 2 * mostInVain // the sweep must end although they grow faster
			}
			if l.last != int64(kept) || l.progress.Low != 0 {
				t.Fatalf("the sweep of %d messages ended at %d with %+v", kept, l.last, l.progress)
			}
			l.free = func(int64) bool { return true }
			if l.turn(); l.progress.HasLeftovers() {
				t.Fatalf("a turn has left messages that are free: %+v", l.progress)
			}
		})
	}
}

// Each process has one turn. The later half of the messages is free, so 100 turns miss it with a chance of 2 to the -100.
func TestSingleRunsReachTheLaterLeftovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const kept = 2_000_000
		for range 100 {
			l := leftovers{progress: Progress{Done: kept}, free: func(seq int64) bool { return seq > kept/2 }}
			if l.turn(); l.progress.Low != 0 {
				t.Fatalf("the progress is %+v", l.progress)
			} else if l.last == kept {
				return
			}
		}
		t.Error("no run has reached the last message")
	})
}

func TestARestingSweepEndsWhenTheNumbersAreReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := leftovers{progress: Progress{Done: 5 * mostInVain}, free: func(int64) bool { return false }}
		l.log.mayRest = true
		l.turn()
		l.progress = Progress{Done: 100}
		l.turn()
		if got, want := l.log.Next(l.progress), (Page{UpTo: 100, Again: true}); got != want {
			t.Errorf("the page is %+v, want %+v", got, want)
		}
	})
}
