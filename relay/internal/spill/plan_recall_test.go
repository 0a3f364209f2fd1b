package spill

import "testing"

func TestGroupIsRecalledOnceItHasUsedHalfOfItsQuota(t *testing.T) {
	one := func(owners int, row GroupUse) Groups { return Groups{Rows: []GroupUse{row}, Owners: owners} }
	recall := func(slots int) []Move { return []Move{{0, slots}} }
	inherited := Reason{Cause: Turn, Flow: AnyFlow}
	checkPlans(t, limits, []planCase{
		{"no groups", Groups{}, nil},
		{"half is left", one(1, GroupUse{Reason: forTurn, To: sole, InLine: 5}), recall(5)},
		{"more is left", one(1, GroupUse{Reason: forTurn, To: sole, InLine: 6}), nil},
		{"expected messages count", one(1, GroupUse{Reason: forTurn, To: sole, InLine: 1, Expected: 3}), recall(6)},
		{"many owners have less", one(25, GroupUse{Reason: forTurn, To: sole}), recall(4)},
		{
			"groups divide the room for returned messages",
			Groups{Rows: copiesOf(2, GroupUse{Reason: forTurn, To: sole}), Owners: 2},
			[]Move{{0, 5}, {1, 5}},
		},
		{"idle calls get four times that room", one(1, GroupUse{Reason: forTurn, To: idle}), recall(40)},
		{"idle calls get at most twice the share", one(25, GroupUse{Reason: forTurn, To: idle}), recall(8)},
		{"nothing during an outage", one(1, GroupUse{Reason: forOutage, To: siblingDown}), nil},
		{"the whole share after an outage", one(1, GroupUse{Reason: forOutage, To: idle}), recall(100)},
		{"other messages do not starve mixed flows", one(1, GroupUse{Reason: inherited, To: sole, InLine: 99, Returned: 2}), recall(8)},
		{"messages in calls do not count for them", one(1, GroupUse{Reason: inherited, To: sole, InLine: 1, Returned: 9}), recall(9)},
	})
}
