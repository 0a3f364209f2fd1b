package spill

import (
	"math"
	"testing"
	"time"
)

func TestRouteIsFullAtAnyOfItsLimits(t *testing.T) {
	explicit := limits
	explicit.ParkedIncludesDeferred = true
	for _, c := range []struct {
		name                string
		limits              Limits
		totals              Totals
		evictable, parkable int
		full                bool
	}{
		{"empty", limits, Totals{}, 80_000, 1000, false},
		{"just below each", limits, Totals{Parked: 999, Binding: 999, Deferred: 1e6, Entries: 79_999, Fragments: 9999}, 1, 1, false},
		{"parked messages", limits, Totals{Parked: 1000, Binding: 1000}, 80_000, 0, true},
		{"not those that only reading can end", limits, Totals{Parked: 1000}, 80_000, 0, false},
		{"entries", limits, Totals{Entries: 80_000}, 0, 1000, true},
		{"ranges", limits, Totals{Fragments: 10_000}, 80_000, 1000, true},
		{"a tiny memory defers as many as it parks", Limits{Slots: 1, Parked: 1000, Fragments: ParkFragments}, Totals{}, 1000, 1000, false},
		{"a huge memory does not overflow", Limits{Slots: math.MaxInt, Parked: 1, Fragments: ParkFragments}, Totals{}, 2_147_483_600, 1, false},
		{"below an explicit limit", explicit, Totals{Parked: 400, Binding: 400, Deferred: 599}, 1, 600, false},
		{"at an explicit limit", explicit, Totals{Parked: 400, Binding: 400, Deferred: 600}, 0, 600, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var capacity Capacity
			capacity.Review(c.totals, c.limits, now)
			check(t, "evictable", capacity.Evictable(), c.evictable)
			check(t, "parkable", capacity.Parkable(), c.parkable)
			check(t, "full", capacity.Full(), c.full)
		})
	}
}

func TestRouteCountsAsStoppedUntilItIsClearlyBelowItsLimit(t *testing.T) {
	var c Capacity
	var never time.Time
	stop := now.Add(time.Second)
	for i, step := range []struct {
		name   string
		totals Totals
		want   time.Time
	}{
		{"near the limit", Totals{Parked: 999, Binding: 999}, never},
		{"at the limit", Totals{Parked: 1000, Binding: 1000}, stop},
		{"still there", Totals{Parked: 1000, Binding: 1000}, stop},
		{"just below", Totals{Fragments: 9001}, stop},
		{"between two messages of the destination", Totals{Parked: 901}, stop},
		{"clearly below", Totals{Parked: 900, Binding: 900}, never},
	} {
		c.Review(step.totals, limits, now.Add(time.Duration(i)*time.Second))
		check(t, step.name, c.StoppedAt(), step.want)
	}
}

func TestEvictionsUseTheCapacityBetweenReviews(t *testing.T) {
	var c Capacity
	c.Review(Totals{}, limits, now)
	c.Use(Deferred, 30)
	c.Use(Parked, 4)
	check(t, "evictable", c.Evictable(), 80_000-34)
	check(t, "parkable", c.Parkable(), 1000-4)
}

func TestManyRangesSlowTheSettlesDown(t *testing.T) {
	check(t, "no ranges", limits.SettlePause(0), 0)
	check(t, "1,500 ranges", limits.SettlePause(1500), 20*time.Millisecond)
}
