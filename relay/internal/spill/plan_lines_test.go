package spill

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

func lineRow(to *Target, f schedule.Flow, slots int, age time.Duration) Line {
	return Line{To: to, Flow: f, Slots: slots, Since: now.Add(-age)}
}

func TestLineIsEvictedOnlyIfThatHelpsOthers(t *testing.T) {
	for _, c := range []struct {
		name    string
		to      *Target
		flow    schedule.Flow
		tenants bool
		evicted bool
	}{
		{name: "an ordinary backlog", to: sole, flow: live},
		{name: "beside other tenants", to: sole, flow: live, tenants: true, evicted: true},
		{name: "beside other destinations", to: sibling, flow: live, evicted: true},
		{name: "replays", to: sibling, flow: replays},
		{name: "suspects", to: sole, flow: suspects, evicted: true},
		{name: "demoted messages", to: sole, flow: demoted},
		{name: "demoted messages of a selective destination", to: selective, flow: demoted, evicted: true},
		{name: "live messages of a selective destination", to: selective, flow: live},
		{name: "suspects in an outage", to: siblingDown, flow: suspects},
		{name: "live messages in a search", to: searching, flow: live, tenants: true},
		{name: "demoted messages in a search", to: searching, flow: demoted, evicted: true},
		{name: "suspects in a search", to: searching, flow: suspects, evicted: true},
	} {
		l := limits
		l.Tenants = c.tenants
		moves := Plan(Lines{lineRow(c.to, c.flow, 400, slow)}, l, now)
		check(t, c.name, len(moves) > 0, c.evicted)
	}
}

func TestSlowLinesKeepAFairShare(t *testing.T) {
	checkPlans(t, limits, []planCase{
		{"no lines", Lines{}, nil},
		{"a line that moves fast stays", Lines{lineRow(sibling, live, 400, patience)}, nil},
		{"a slow line keeps the shared slots", Lines{lineRow(sibling, live, 400, slow)}, deferEach(1, 100)},
		{
			"small lines leave their rest, and fast ones take nothing",
			Lines{lineRow(sibling, live, 300, 0), lineRow(sibling, live, 10, slow), lineRow(sibling, live, 300, slow)},
			[]Move{{2, 90}},
		},
	})
}

// tenantLines returns one line for each of so many tenants.
func tenantLines(tenants int, to *Target, slots int, age time.Duration) (lines Lines) {
	for i := range tenants {
		lines = append(lines, lineRow(to, schedule.Flow{Tenant: fmt.Sprint(i)}, slots, age))
	}
	return lines
}

func TestCrowdOfLinesHasOneShareForEachFlow(t *testing.T) {
	// Beside 30 tenants with 3 slots each, 10 slots are left for a flow with a line on each of several shards.
	crowd := func(age time.Duration, shards ...int) (lines Lines) {
		for i, slots := range shards {
			lines = append(lines, lineRow(sole, live, slots, age-time.Duration(len(shards)-1-i)))
		}
		return append(lines, tenantLines(30, sole, 3, slow)...)
	}
	checkPlans(t, withTenants(limits), []planCase{
		{"the oldest lines keep it", crowd(verySlow, 4, 4, 4, 4), []Move{{1, 2}, {0, 0}}},
		{"a small excess stays", crowd(verySlow, 3, 4, 4, 4), nil},
		{"lines that move have a share each", crowd(crowdPatience, 4, 4, 4, 4), deferEach(4, 2)},
		{"few lines have a share each", crowd(verySlow, 6, 6, 6), deferEach(3, 3)},
		{"it waits for an outage", Lines(copiesOf(100, lineRow(searching, demoted, 2, verySlow))), nil},
	})
}

func TestSlowReturnedLinesAreParkedAgain(t *testing.T) {
	checkPlans(t, limits, []planCase{
		{"after a second", ReturnedLines{lineRow(sibling, live, 16, time.Second+1)}, []Move{{0, 10}}},
		{"not before", ReturnedLines{lineRow(sibling, live, 16, time.Second)}, nil},
		{"not for a small excess", ReturnedLines{lineRow(sibling, live, 15, time.Minute)}, nil},
		{"not without competitors", ReturnedLines{lineRow(sole, live, 16, time.Minute)}, nil},
		{"not in an outage", ReturnedLines{lineRow(searching, suspects, 16, time.Minute)}, nil},
	})
}
