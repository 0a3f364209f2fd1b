package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// busyPlan makes its relays run each kind of statement after its fourth second.
func busyPlan(i interrupt) plan {
	settings := relay.Route{TenantHeader: tenantHeader, Concurrency: 1, Receipts: true}
	scheduled := burst("scheduled", 60, 60)
	scheduled.Scheduled, scheduled.Delay = 100, 2*time.Second
	return plan{
		Shards: 2, Relays: 2, Limits: relay.Limits{InFlightMessages: 48},
		Routes: oneRoute(settings, webhook, receiver{Latency: 400 * time.Millisecond, Retry: 10}),
		Steps: []step{
			{Do: scheduled},
			{Do: burst("early", 60, 30)},
			{Do: timerLoad{Name: "timer", Topics: onlyA, Timers: 2, Actions: 3, Over: 10 * time.Second, Delay: 3 * time.Second}},
			{4 * time.Second, i},
			{5 * time.Second, burst("m", 60, 4)},
			{8 * time.Second, act{Action: admin.Discard, Percent: 5}},
		},
	}
}

// changedSchedules has a deploy that changes one schedule and removes another, shortly before a time of both.
func changedSchedules(i interrupt) plan {
	routes := withSchedules(schedule{Topic: "a", Minutes: []int{0}, Next: []int{0, 30}}, schedule{Topic: "b", Minutes: []int{0}})
	return plan{Relays: 2, Routes: routes, Runs: cronRuns{FirstMinute: 10 * time.Second}, Steps: []step{
		{Do: i},
		{time.Second, deploy{Change: "Cron", Overlap: time.Second}},
	}}
}

// CI interrupts each statement after its commit, because the relay then does not know the result.
func TestEachStatementIsInterrupted(t *testing.T) {
	testsize.Slow(t)
	var all []interrupt
	var names []string
	for _, kind := range slices.Concat(statements, ofLeftCalls, ofSchedules) {
		for _, by := range interruptions {
			for _, committed := range []bool{true, false}[:testsize.Pick(1, 2)] {
				all = append(all, interrupt{kind, by, committed})
				names = append(names, fmt.Sprint(kind, "/", by, "/", committed))
			}
		}
	}
	together(t, inMemory, names, func(t *testing.T, i int) {
		p := busyPlan(all[i])
		if slices.Contains(ofLeftCalls, all[i].Statement) {
			at := 10 * time.Second
			if all[i].Statement == "EndCalls" { // the calls end after 25 s, and the interrupt must still be waiting then
				at = 20 * time.Second
			}
			p = duringSlowCalls(handler, 2, stopOfFirst, step{at, all[i]})
		}
		if slices.Contains(ofSchedules, all[i].Statement) {
			p = changedSchedules(all[i])
		}
		if w := verify(t, inMemory, p, optionsFor(inMemory)); len(w.struck) == 0 {
			t.Error("the plan does not run the statement")
		}
	})
}
