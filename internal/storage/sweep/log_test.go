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
