package spill

import (
	"testing"
	"time"
)

func TestUnavailableDestinationsAreParkedWhenTheyTakeTooMuch(t *testing.T) {
	keepTen := []Move{{Slots: 10}}
	checkPlans(t, limits, []planCase{
		{"nothing waits", Outages{MemoryFull: true}, nil},
		{"the memory is full", Outages{Stuck: 1, Waiting: 1, MemoryFull: true}, keepTen},
		{"a quarter of the memory", Outages{Stuck: 1, Waiting: 200, Longest: 200, Bytes: 2000}, nil},
		{"more messages", Outages{Stuck: 1, Waiting: 201}, keepTen},
		{"more bytes", Outages{Stuck: 1, Waiting: 1, Bytes: 2001}, keepTen},
		{"many returned messages", Outages{Stuck: 1, Waiting: 11, Longest: 11, Returned: 11}, keepTen},
		{"few returned messages", Outages{Stuck: 1, Waiting: 11, Longest: 11, Returned: 10}, nil},
		{"only those for probes", Outages{Stuck: 2, Waiting: 20, Longest: 10, Returned: 20}, nil},
		{"many destinations keep less", Outages{Stuck: 50, Waiting: 201}, []Move{{Slots: 4}}},
	})
}

func TestMostScatteredListsAreParked(t *testing.T) {
	scattered := listOf(Owner{}, 1, 3, 5)
	compact := listOf(Owner{}, 1, 2, 3)
	ofKey := listOf(Owner{Key: "k"}, 1, 3, 5)
	ofSuspects := listOf(Owner{Flow: suspects}, 1, 3, 5)
	usage := func(fragments, parkable int, lists ...*List) Scattered {
		return Scattered{Lists: lists, Fragments: fragments, Parkable: parkable}
	}
	checkPlans(t, limits, []planCase{
		{"no lists", usage(12, 100), nil},
		{"half of the average ranges", usage(12, 100, compact, scattered), []Move{{Row: 1}}},
		{"fewer ranges", usage(13, 100, compact, scattered), nil},
		{"as many as may be parked", usage(6, 3, scattered, scattered), []Move{{Row: 0}}},
		{"a key needs no capacity", usage(6, 0, scattered, ofKey), []Move{{Row: 1}}},
		{"never suspects", usage(3, 100, ofSuspects), nil},
	})
}

func TestFewRangesAreNotScattered(t *testing.T) {
	check(t, "499 ranges", limits.IsScattered(499), false)
	check(t, "500 ranges", limits.IsScattered(500), true)
}

func TestArrivalJoinsTheParkedMessagesOfItsFlow(t *testing.T) {
	returned := func(inLine int) func(int) bool {
		return func(back int) bool { return back < inLine }
	}
	for _, c := range []struct {
		name    string
		arrival Arrival
		parks   bool
	}{
		{"none is parked", Arrival{}, false},
		{"some are parked", Arrival{FlowParked: true}, true},
		{"some are deferred, too", Arrival{FlowParked: true, FlowDeferred: true}, false},
		{"it may be a probe", Arrival{FlowParked: true, MayProbe: true}, false},
		{"it was reloaded for that", Arrival{Origin: ForParking, MayProbe: true, FlowDeferred: true}, true},
		{"it returns within the quota", Arrival{WasParked: true, FlowParked: true, ReturnedAt: returned(10)}, false},
		{"it returns beyond the quota", Arrival{WasParked: true, FlowParked: true, ReturnedAt: returned(11)}, true},
		{"groups divide the quota", Arrival{WasParked: true, FlowParked: true, Groups: 2, ReturnedAt: returned(6)}, true},
		{"each group keeps two", Arrival{WasParked: true, FlowParked: true, Groups: 99, ReturnedAt: returned(2)}, false},
		{"it was recalled", Arrival{Origin: OnRequest, WasParked: true, FlowParked: true, ReturnedAt: returned(99)}, false},
		{"it returns as the last one", Arrival{WasParked: true, ReturnedAt: returned(99)}, false},
	} {
		check(t, c.name, c.arrival.Parks(limits), c.parks)
	}
}

func TestHundredMessagesASecondComeBackByThemselves(t *testing.T) {
	check(t, "alone", Wait(0, true), time.Second)
	check(t, "among 250", Wait(250, false), 2500*time.Millisecond)
	check(t, "the longest wait without a recall", Wait(1_000_000, false), time.Minute)
	check(t, "the longest wait with one", Wait(1_000_000, true), 10*time.Minute)
}
