package pacing

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBurstIsATenthOfTheLowerRate(t *testing.T) {
	for _, c := range []struct {
		perRelay, total float64
		held, burst     int
	}{
		{perRelay: 100, held: 4, burst: 10},
		{total: 400, held: 0, burst: 10},
		{total: 400, held: 3, burst: 30},
		{perRelay: 200, total: 400, held: 3, burst: 20},
		{perRelay: 0.5, held: 1, burst: 1},
	} {
		l := NewRateLimit(c.perRelay, c.total, 4)
		l.SetShards(c.held)
		if got := l.Burst(); got != c.burst {
			t.Errorf("%+v: the burst is %d", c, got)
		}
	}
	if NewRateLimit(0, 0, 4) != nil {
		t.Error("there is a limit although no rate is set")
	}
}

func TestAWaitingCallFollowsANewRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewRateLimit(0, 1, 100)
		l.Wait(t.Context(), 1)
		began := time.Now()
		time.AfterFunc(time.Second, func() { l.SetShards(100) })
		allowed := l.Wait(t.Context(), 1)
		if waited := time.Since(began); !allowed || waited <= time.Second || waited > 2*time.Second {
			t.Errorf("allowed is %v after %v", allowed, waited)
		}
		if l.Wait(t.Context(), l.Burst()+1) {
			t.Error("a call above the burst is allowed")
		}
	})
}

func TestCreditAddsUpAndExpires(t *testing.T) {
	var c Credit
	now := time.Now()
	c.Add(2, now)
	c.Add(3, now)
	if got := c.Take(4, now); got != 4 {
		t.Errorf("took %d of 5, want 4", got)
	}
	now = now.Add(2 * creditLifetime)
	c.Add(2, now)
	if got := c.Take(4, now); got != 2 {
		t.Errorf("took %d, want only the 2 new ones", got)
	}
}
