package spill

import "testing"

func reloads(slots int) []Move { return []Move{{0, slots}} }

// withRows completes a usage in which each owner has a quota of 10.
func withRows(u Lists, rows ...ListUse) Lists {
	u.Rows, u.Owners = rows, 10
	return u
}

func TestListIsReloadedOnceItHasUsedHalfOfItsQuota(t *testing.T) {
	key, flow := listOf(Owner{Key: "k"}, 1), listOf(Owner{}, 1)
	forgotten := &Target{Unavailable: true}
	checkPlans(t, limits, []planCase{
		{"no lists", Lists{}, nil},
		{"half of a key's is left", withRows(Lists{}, ListUse{List: key, Used: 5}), reloads(5)},
		{"more is left", withRows(Lists{Spare: 50}, ListUse{List: key, Used: 6}), nil},
		{"a flow", withRows(Lists{Spare: 50}, ListUse{List: flow, To: sole, Used: 2}), reloads(8)},
		{"an open key waits for no commit", withRows(Lists{Uncommitted: true}, ListUse{List: key}), reloads(10)},
		{"a closed key does", withRows(Lists{Uncommitted: true}, ListUse{List: key, Closed: true}), nil},
		{"a closed key needs no room", withRows(Lists{}, ListUse{List: key, Closed: true, Used: 10}), reloads(10)},
		{"other flows supply the probes", withRows(Lists{}, ListUse{List: flow, To: down}), nil},
		{"the flow supplies them", withRows(Lists{}, ListUse{List: flow, To: down, Used: 1, InLine: true}), reloads(9)},
		{"nobody supplies them", withRows(Lists{}, ListUse{List: flow, To: forgotten}), reloads(10)},
	})
}

func TestIdleCallsGetTheSpareMemory(t *testing.T) {
	row := func(used, length int) ListUse {
		return ListUse{List: listOf(Owner{}, 1), To: idle, Used: used, Slots: length}
	}
	checkPlans(t, limits, []planCase{
		{"all of it", withRows(Lists{Spare: 50}, row(10, 99)), reloads(50)},
		{"at most a page", withRows(Lists{Spare: 200}, row(10, 99)), reloads(80)},
		{"at least the quota", withRows(Lists{Spare: 3}, row(0, 99)), reloads(10)},
		{"they wait if there is none", withRows(Lists{Spare: -5}, row(10, 99)), reloads(0)},
		{
			"a short list leaves the rest to the next",
			withRows(Lists{Spare: 50}, row(10, 20), row(10, 99), row(10, 99)),
			[]Move{{0, 50}, {1, 30}, {2, 0}},
		},
	})
}

func TestListIsReloadedToBeParked(t *testing.T) {
	full := ListUse{List: listOf(Owner{}, 1), To: sole, Used: 10}
	parking := ListUse{List: listOf(Owner{}, 1), To: sole, Used: 10}
	parking.Parking = true
	checkPlans(t, limits, []planCase{
		{"into spare memory", withRows(Lists{MayPark: true, Spare: 50}, parking), reloads(50)},
		{"not without the capacity", withRows(Lists{Spare: 50, Pinned: true}, parking), nil},
		{"it waits for spare memory", withRows(Lists{MayPark: true}, parking), reloads(0)},
		{"unless pinned messages take it", withRows(Lists{MayPark: true, Pinned: true}, parking), reloads(10)},
		{"a commit may free it", withRows(Lists{MayPark: true, Pinned: true, Uncommitted: true}, parking), reloads(0)},
		{"other lists keep their quota", withRows(Lists{MayPark: true, Pinned: true, Spare: 50}, full), nil},
	})
}

func TestProbesGetSamplesOfDemotedLists(t *testing.T) {
	ofDemoted, ofLive := listOf(Owner{Flow: demoted}, 1), listOf(Owner{}, 1)
	checkPlans(t, limits, []planCase{
		{"beyond the quota", withRows(Lists{Samples: 2}, ListUse{List: ofDemoted, To: searching, Used: 10}), reloads(2)},
		{"within the quota", withRows(Lists{Samples: 2}, ListUse{List: ofDemoted, To: sole}), reloads(10)},
		{"not of other lists", withRows(Lists{Samples: 2}, ListUse{List: ofLive, To: searching, Used: 10}), nil},
	})
}

func TestTooManyRangesLeaveOnlyReloadsThatAddNone(t *testing.T) {
	row := func(first int64) ListUse { return ListUse{List: listOf(Owner{}, first), To: sole} }
	parking := row(9)
	parking.Parking = true
	checkPlans(t, limits, []planCase{
		{"below the limit", withRows(Lists{Fragments: 9999}, row(5), row(3)), []Move{{0, 10}, {1, 10}}},
		{"at the limit", withRows(Lists{Fragments: 10_000}, row(5), row(3), row(7), parking), []Move{{1, 10}, {3, 10}}},
	})
}

func TestFlowsTakeTurnsIfTheyOutnumberTheSharedSlots(t *testing.T) {
	var b Backlog
	rows := func(rows ...ListUse) []ListUse {
		for i := range rows {
			o := Owner{Destination: string(rune('a' + i))}
			b.Prepend(o, refs("", 1, 2))
			rows[i].List = b.Lists()[o]
		}
		return rows
	}
	empty, holdsOne := ListUse{To: sole}, ListUse{To: sole, Used: 1}
	unavailable := ListUse{To: down, Used: 2, InLine: true}
	// With four rows, the shard has two turns among 400 owners.
	checkPlans(t, limits, []planCase{
		{"as many have a quota each", Lists{Owners: 100, Rows: rows(empty, holdsOne)}, []Move{{0, 2}, {1, 1}}},
		{"one message a turn", Lists{Owners: 400, Rows: rows(empty, empty, empty, empty)}, []Move{{0, 1}, {1, 1}}},
		{"a message in memory takes a turn", Lists{Owners: 400, Rows: rows(holdsOne, empty, empty, empty)}, []Move{{1, 1}}},
		{"not in an outage", Lists{Owners: 400, Rows: rows(unavailable, empty, empty, empty)}, []Move{{1, 1}, {2, 1}}},
		{"a flow without a demand takes none", Lists{Owners: 400, Rows: rows(ListUse{To: down}, empty)}, []Move{{1, 1}}},
		{"each shard has a turn", Lists{Owners: 9999, Rows: rows(empty, empty)}, reloads(1)},
		{"idle calls need none", Lists{Owners: 9999, Rows: rows(holdsOne, ListUse{To: &Target{Underused: true}})}, []Move{{1, 2}}},
		{"keys keep their quota", Lists{Owners: 9999, Rows: rows(ListUse{Used: 1}, empty)}, []Move{{0, 1}, {1, 1}}},
	})
}

func TestFlowThatWasServedLongestAgoIsNext(t *testing.T) {
	var b Backlog
	usage := Lists{Owners: 9999}
	for i, turn := range []uint64{5, 2, 7} {
		o := Owner{Destination: string(rune('a' + i))}
		b.Prepend(o, refs("", 1, 2))
		usage.Rows = append(usage.Rows, ListUse{List: b.Lists()[o], To: sole, Turn: turn})
	}
	checkPlans(t, limits, []planCase{{"one turn", usage, []Move{{1, 1}}}})
}
