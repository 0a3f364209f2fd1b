package sweep

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sweep
		begins := func(after int64) bool {
			s.beginIfDue(after)
			return s.running
		}
		if !begins(5) || !s.running || s.beginPage() != 5 {
			t.Fatal("the first one does not begin at once")
		}
		if free := s.step(10, 0, true); free != 0 || !s.running {
			t.Fatalf("after a page: %d, %+v", free, s)
		}
		time.Sleep(time.Hour) // between pages
		if s.beginPage() != 10 {
			t.Fatalf("the second page is after %d", s.position)
		}
		time.Sleep(10 * time.Second)
		s.step(20, 13, true)
		if free := s.step(30, 25, false); free != 12 || s.running {
			t.Fatalf("after the last page: %d, %+v", free, s)
		}
		time.Sleep(pauseFactor*10*time.Second - 1)
		if begins(12) {
			t.Fatal("another one begins although the last one took long")
		}
		time.Sleep(time.Nanosecond)
		if !begins(12) {
			t.Fatal("no other one begins in time")
		}
		if free := s.step(0, 0, true); free != 0 || s.running {
			t.Fatalf("where nothing could be looked at: %d, %+v", free, s)
		}
		time.Sleep(minPause)
		if !begins(12) {
			t.Fatal("no other one begins")
		}
		if free := s.step(40, 0, false); free != 40 {
			t.Fatalf("where nothing is needed: free up to %d", free)
		}
		time.Sleep(minPause)
		if !begins(12) || s.beginPage() != 12 {
			t.Fatal("no other one begins")
		}
		time.Sleep(time.Hour) // of a machine that has other things to do
		s.step(40, 13, false)
		time.Sleep(maxPause - 1)
		if begins(12) {
			t.Fatal("another one begins although the last one took very long")
		}
		time.Sleep(time.Nanosecond)
		if !begins(12) || s.beginPage() != 12 {
			t.Fatal("the next one waits for hours")
		}
		time.Sleep(time.Hour) // a store that hangs
		s.fail()
		if s.running || begins(12) {
			t.Fatal("it goes on after a failure, or begins again at once")
		}
		time.Sleep(minPause)
		if !begins(12) {
			t.Fatal("a failure that took long keeps the next one waiting")
		}
	})
}

func TestParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Parked
		loads := 0
		load := func() ([]Line, error) { loads++; return []Line{{Route: "a"}, {Route: "b"}}, nil }
		next := func(want string, after int64) {
			t.Helper()
			line, at, ok, err := l.Next(load)
			if err != nil || ok != (want != "") || line.Route != want || at != after {
				t.Fatalf("%q after %d (%v, %v), want %q after %d", line.Route, at, ok, err, want, after)
			}
		}
		next("b", 0)
		if !l.Step(7, true) {
			t.Fatal("over after a full page")
		}
		next("b", 7)
		if !l.Step(9, false) {
			t.Fatal("over after the first line")
		}
		next("a", 0)
		if l.Step(0, false) {
			t.Fatal("not over after the last line")
		}
		next("", 0)
		time.Sleep(minPause)
		next("b", 0)
		l.Fail()
		next("", 0)
		time.Sleep(minPause)
		broken := errors.New("broken")
		if _, _, ok, err := l.Next(func() ([]Line, error) { return nil, broken }); ok || !errors.Is(err, broken) {
			t.Fatalf("%v, %v", ok, err)
		}
		next("", 0)
		if loads != 2 {
			t.Fatalf("the lines were asked for %d times", loads)
		}
	})
}
