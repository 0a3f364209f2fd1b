package spill

import (
	"slices"
	"testing"
	"time"
)

// The ages around the patience of the fixture.
const (
	patience      = 200 * time.Millisecond
	slow          = patience + 1
	crowdPatience = 800 * time.Millisecond
	verySlow      = crowdPatience + 1
)

func keyRow(to *Target, slots int, age time.Duration) Key {
	return Key{To: to, Slots: slots, Since: now.Add(-age)}
}

// amongMany puts keys among so many others that they are no crowd.
func amongMany(rows ...Key) Keys { return Keys{Rows: rows, Total: 1000} }

func copiesOf[T any](n int, row T) []T { return slices.Repeat([]T{row}, n) }

// deferEach returns the moves that leave each of the first rows so many slots.
func deferEach(rows, slots int) (moves []Move) {
	for i := range rows {
		moves = append(moves, Move{i, slots})
	}
	return moves
}

func TestHotKeysKeepAFairShare(t *testing.T) {
	checkPlans(t, limits, []planCase{
		{"no keys", Keys{}, nil},
		{"a key that moves fast stays", amongMany(keyRow(sole, 400, patience)), nil},
		{"a slow key keeps the shared slots", amongMany(keyRow(sole, 400, slow)), deferEach(1, 100)},
		{"a small excess stays", amongMany(keyRow(sole, 150, slow)), nil},
		{
			"a small key leaves its rest to a large one",
			amongMany(keyRow(idle, 10, slow), keyRow(idle, 400, slow)),
			[]Move{{1, 90}},
		},
		{
			"a fast key takes nothing from the share",
			amongMany(keyRow(sole, 300, 0), keyRow(sole, 300, slow)),
			[]Move{{1, 100}},
		},
		{"keys with a sixteenth of the memory stay while calls are busy", amongMany(copiesOf(10, keyRow(sole, 50, slow))...), nil},
		{"larger ones go", amongMany(copiesOf(10, keyRow(sole, 51, slow))...), deferEach(10, 10)},
		{"small keys go while calls are idle", amongMany(copiesOf(50, keyRow(idle, 4, slow))...), deferEach(50, 2)},
		{"beside other destinations, keys with a 128th stay", amongMany(copiesOf(50, keyRow(sibling, 6, slow))...), nil},
		{"beside other destinations, larger ones go", amongMany(copiesOf(50, keyRow(sibling, 7, slow))...), deferEach(50, 2)},
		{"an outage of the only destination evicts nothing", amongMany(keyRow(down, 400, slow)), nil},
		{"a search for a probe does", amongMany(keyRow(searching, 400, slow)), deferEach(1, 100)},
		{"an outage of one of several does", amongMany(keyRow(siblingDown, 400, slow)), deferEach(1, 100)},
	})
}

func TestTenantsMakeSmallerKeysHot(t *testing.T) {
	checkPlans(t, withTenants(limits), []planCase{
		{"while the destination works", amongMany(copiesOf(50, keyRow(sole, 7, slow))...), deferEach(50, 2)},
		{"not in an outage", amongMany(copiesOf(50, keyRow(searching, 7, slow))...), nil},
	})
}

func TestCrowdOfKeysTakesTurns(t *testing.T) {
	crowd := func(to *Target, age time.Duration) []Key { return copiesOf(50, keyRow(to, 8, age)) }
	checkPlans(t, limits, []planCase{
		{"followers fill the memory", Keys{Rows: crowd(sole, verySlow), Total: 100}, deferEach(50, 2)},
		{"keys fill the memory", Keys{Rows: crowd(sole, verySlow), Total: 101}, nil},
		{"the crowd moves", Keys{Rows: crowd(sole, crowdPatience), Total: 100}, nil},
		{"it waits for an outage", Keys{Rows: crowd(searching, verySlow), Total: 100}, nil},
		{"more deferred keys than calls need no wait", Keys{Rows: crowd(sole, 0), Total: 100, Deferred: 5}, deferEach(50, 2)},
		{"as many as calls do", Keys{Rows: crowd(sole, 0), Total: 100, Deferred: 4}, nil},
	})
}
