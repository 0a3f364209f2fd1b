package sqlstore

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowScansOfTimersAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s scanStart
		wantRest := func(what string, want time.Duration) {
			t.Helper()
			var got time.Duration
			for ; s.next() != firstPosition; got += 100 * time.Millisecond {
				time.Sleep(100 * time.Millisecond)
			}
			if got != want {
				t.Errorf("%s: the next full scan is after %v, want %v", what, got, want)
			}
		}
		now := time.Now().UnixMicro()
		for cost, want := range map[time.Duration]time.Duration{time.Millisecond: 0, 100 * time.Millisecond: time.Second, time.Hour: time.Minute} {
			s.looked(firstPosition, cost)
			s.reachedEnd(now)
			s.looked(s.resume, 0) // a short scan says nothing about a full one
			wantRest("a scan of "+cost.String(), want)
		}
		s.looked(firstPosition, 0)
		s.passed(&timerBatch{more: true, last: position{due: now}})
		wantRest("a backlog", time.Second)
		s.looked(firstPosition, 0)
		for range 3 {
			s.passed(&timerBatch{more: true, last: position{due: now}, skipping: time.Second})
		}
		wantRest("many locked timers", 30*time.Second)
	})
}
