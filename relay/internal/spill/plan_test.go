package spill

import (
	"testing"
	"time"
)

func TestSharesGrowWithTheLimits(t *testing.T) {
	tiny := Limits{Slots: 1, Page: 1, Calls: 1}
	for _, c := range []struct {
		name      string
		got, want int
	}{
		{"slow owners share an eighth", limits.Shared(), 100},
		{"they share at least one slot", tiny.Shared(), 1},
		{"three eighths may be used", limits.Spare(120), 180},
		{"owners have equal quotas", limits.Quota(4), 25},
		{"without owners the quota is everything", limits.Quota(0), 100},
		{"a quota has a second message ready", limits.Quota(1000), 2},
		{"each line has a share that is worth an eviction", limits.MaxLines(), 33},
		{"a list for each slot", limits.MaxLists(), 800},
		{"some lists in a tiny memory", tiny.MaxLists(), 32},
		{"not too many lists in a large memory", Limits{Slots: 10_000}.MaxLists(), 2000},
		{"returned messages get an eighth of a page", limits.ReturnedRoom(), 10},
		{"or half of the calls", Limits{Page: 80, Calls: 64}.ReturnedRoom(), 32},
		{"or two", tiny.ReturnedRoom(), 2},
	} {
		check(t, c.name, c.got, c.want)
	}
}

func TestPatienceGrowsWithTheMemory(t *testing.T) {
	for _, c := range []struct {
		name   string
		limits Limits
		want   time.Duration
	}{
		{"small", Limits{Slots: 100}, 200 * time.Millisecond},
		{"half of the default", Limits{Slots: 5000}, 500 * time.Millisecond},
		{"default", Limits{Slots: 10_000}, time.Second},
		{"large", Limits{Slots: 1_000_000}, time.Second},
		{"with tenants", Limits{Slots: 10_000, Tenants: true}, 200 * time.Millisecond},
	} {
		check(t, c.name, c.limits.Patience(), c.want)
	}
}

func TestOnlyAClearExcessIsWorthAnEviction(t *testing.T) {
	check(t, "half more than the share", Exceeds(15, 10), false)
	check(t, "beyond that", Exceeds(16, 10), true)
	check(t, "two slots", Exceeds(2, 1), false)
	check(t, "three slots", Exceeds(3, 1), true)
}
