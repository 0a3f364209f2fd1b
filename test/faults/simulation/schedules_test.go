package simulation

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/relay"
)

// schedule is a set of minutes, which recur each hour. Minute 0 is the first whole minute of a plan. So the checker needs
// no parser, and a plan comes to rest after a few runs.
type schedule struct {
	Topic   string
	Minutes []int // none: the relay lacks the schedule
	Next    []int // the change "Cron" swaps them with Minutes
}

// cronRuns describes the runs of all schedules of a plan.
type cronRuns struct {
	FirstMinute time.Duration // when minute 0 begins, in fake time
	Absent      time.Duration // for how long the schedules have had no relay at the start; 0: they are new
	Takes       time.Duration // as in load
	Answers     []answer      // likewise
}

// runsLoad is the name by which outages and operators select runs.
const runsLoad = "run"

func minuteOfHour(minute int) int { return (minute%60 + 60) % 60 }

// firstMinute returns when minute 0 begins.
func (h *history) firstMinute() time.Duration {
	return h.origin.Truncate(time.Minute).Add(time.Minute).Sub(h.origin)
}

// schedulesOf returns the schedules of a relay with these routes.
func schedulesOf(routes []route) (all []schedule) {
	for _, r := range routes {
		for _, s := range r.Schedules {
			if !r.Off && len(s.Minutes) > 0 {
				all = append(all, s)
			}
		}
	}
	return all
}

func swapMinutes(r *route) {
	r.Schedules = slices.Clone(r.Schedules)
	for i, s := range r.Schedules {
		r.Schedules[i].Minutes, r.Schedules[i].Next = s.Next, s.Minutes
	}
}

func (w *world) expression(s schedule) string {
	first := w.epoch.Add(w.firstMinute()).UTC().Minute()
	var minutes []string
	for _, minute := range s.Minutes {
		minutes = append(minutes, strconv.Itoa(minuteOfHour(first+minute)))
	}
	return strings.Join(minutes, ",") + " * * * *"
}

// declareEarlier leaves the rows of relays that have stopped before the plan. So a run is due at once, also in real time.
func (w *world) declareEarlier() {
	if w.plan.Runs.Absent == 0 {
		return
	}
	store, disconnect, err := w.db.connect()
	if !w.ok("connect", err) {
		return
	}
	defer disconnect()
	for _, s := range schedulesOf(w.plan.Routes) {
		row := schedules.Row{Topic: s.Topic, ID: uuid.New(), Cron: w.expression(s), TimeZone: "UTC", Route: "earlier", Reached: w.epoch.Add(-w.plan.Runs.Absent)}
		w.ok("declare a schedule", store.Schedules().Declare(w.ctx, []schedules.Row{row}))
		w.declarations = append(w.declarations, declaration{topic: s.Topic, at: -w.plan.Runs.Absent, isNew: true})
	}
}

// lossyFailover is a failover right after the next commit of runs, which the new server lacks. No relay has read them.
type lossyFailover struct{}

func (lossyFailover) run(w *world) {
	w.locked(func() { w.losesRuns = true })
	w.sleep(interruptWithin)
	w.locked(func() { w.losesRuns = false })
}

// lastMinute is the last minute in which a random plan has runs.
const lastMinute = 2

// drawMinutes returns most of the minutes of a random plan, and some before it.
func drawMinutes(r *rand.Rand) (minutes []int) {
	for minute := -3; minute <= lastMinute; minute++ {
		if r.IntN(4) > 0 {
			minutes = append(minutes, minute)
		}
	}
	return minutes
}

// generateSchedules gives each topic a schedule, whose minute 0 meets the other steps. It returns events that keep runs
// waiting, and some around each minute.
func generateSchedules(r *rand.Rand, p *plan) (steps []step) {
	p.Runs = cronRuns{FirstMinute: upTo(r, horizon), Absent: rarely(r, 2, upTo(r, 5*time.Minute))}
	p.Runs.Takes = pick(r, 0, upTo(r, 20*time.Second), time.Minute+upTo(r, time.Minute))
	for range 4 {
		p.Runs.Answers = append(p.Runs.Answers, pick(r, unanswered, unanswered, permanent, retryable, snoozed))
	}
	anyRoute := func() int { return r.IntN(len(p.Routes)) }
	owner := pick(r, 0, anyRoute())
	for _, topic := range topics {
		s := schedule{Topic: topic, Minutes: drawMinutes(r), Next: drawMinutes(r)}
		switch r.IntN(6) {
		case 0:
			s.Minutes = nil
		case 1:
			s.Next = nil
		}
		p.Routes[owner].Schedules = append(p.Routes[owner].Schedules, s)
	}
	end := p.Runs.FirstMinute + lastMinute*time.Minute
	steps = append(steps, step{Do: load{Name: "manual", Topics: topics, Count: 4, Over: end + time.Second, TopicKeys: r.IntN(2) == 0}})

	kinds := eventKinds(r, p)
	for minute := p.Runs.FirstMinute; minute <= end; minute += time.Minute {
		before := func() time.Duration { return max(minute-time.Second-upTo(r, 5*time.Second), 0) }
		length := func() time.Duration { return min(time.Minute+upTo(r, time.Minute), end-minute+upTo(r, 20*time.Second)) }
		for range r.IntN(4) {
			steps = append(steps, step{before(), pick[event](r,
				deploy{Route: owner, Change: "Cron", Overlap: upTo(r, 8*time.Second), RollbackAfter: rarely(r, 3, 1)},
				deploy{Route: owner, Change: "Cron", Overlap: upTo(r, time.Second)},
				interrupt{Statement: pick(r, "EnqueueRuns", pick(r, ofSchedules...)), By: pick(r, interruptions...), Committed: rarely(r, 2, true)},
				lossyFailover{},
				outage{Route: anyRoute(), Load: rarely(r, 2, runsLoad), For: length(), Answer: pick(r, unavailable, gateway, retryable)},
				pause{Route: anyRoute(), For: length()},
				shutdown{For: length(), Runs: r.IntN(3)},
				pick(r, kinds...).draw(),
			)})
		}
		for range r.IntN(3) {
			steps = append(steps, step{minute + upTo(r, 10*time.Second), pick[event](r,
				act{Route: anyRoute(), Action: pick(r, admin.Retry, admin.Retry, admin.Replay, admin.Discard), Percent: pick(r, 30, 100)},
				kill{Relay: r.IntN(p.Relays)},
				restart{Relay: r.IntN(p.Relays)},
				pick(r, kinds...).draw(),
			)})
		}
	}
	return steps
}

// withSchedules returns a handler for the topic a, whose relays have schedules.
func withSchedules(all ...schedule) []route {
	routes := oneRoute(relay.Route{}, handler, receiver{})
	routes[0].Schedules = all
	return routes
}

// twoRuns has a run after 5 s, and another after 65 s. Its load keeps the plan from ending sooner.
func twoRuns(takes time.Duration, first answer, steps ...step) plan {
	return plan{
		Routes: withSchedules(schedule{Topic: "a", Minutes: []int{0, 1}}), Steps: append(steps, step{70 * time.Second, burst("m", 1, 1)}),
		Runs: cronRuns{FirstMinute: 5 * time.Second, Takes: takes, Answers: []answer{first, accepted}},
	}
}

// pastTimes has a changed expression that must not reach back, one that must, and a new one that must not.
var pastTimes = withSchedules(
	schedule{Topic: "a", Minutes: []int{-9, -8}, Next: []int{-3}},
	schedule{Topic: "b", Minutes: []int{-9}, Next: []int{-1}},
	schedule{Topic: "c", Next: []int{-1}},
)

// busyHandler has a run each minute, and other messages that keep its queue at 150 s.
func busyHandler(limits relay.Limits) plan {
	routes := withSchedules(schedule{Topic: "a", Minutes: []int{0, 1, 2, 3, 4, 5, 6, 7}})
	routes[0].Settings.Concurrency = 1
	return plan{Shards: 1, Relays: 1, Limits: limits, Routes: routes, Runs: cronRuns{FirstMinute: 5 * time.Second}, Steps: []step{
		{Do: load{Name: "backlog", Topics: onlyA, Count: 50, PerTransaction: 50, Keyless: 100, Takes: 3 * time.Second}},
		{Do: load{Name: "steady", Topics: onlyA, Count: 150, Over: 450 * time.Second, Keyless: 100, Takes: 3 * time.Second}},
	}}
}

var schedulePlans = []directed{
	{name: "a-schedule-on-a-busy-handler", on: onMemory, plan: busyHandler(relay.Limits{})},
	{name: "a-schedule-behind-an-unread-backlog", on: onMemory, plan: busyHandler(relay.Limits{InFlightMessages: 12})},
	{name: "a-removed-schedule-returns", on: onMemory, plan: plan{
		Relays: 2, Routes: withSchedules(schedule{Topic: "a", Minutes: []int{1}}), Runs: cronRuns{FirstMinute: 5 * time.Second},
		Steps: []step{{time.Second, deploy{Change: "Cron", Overlap: time.Second}}, {20 * time.Minute, deploy{Change: "Cron", Overlap: time.Second}}},
	}},
	// It waits for no minute, so it is quick in real time.
	{name: "missed-runs-meet-a-deploy", plan: plan{
		Relays: 3, Routes: pastTimes, Runs: cronRuns{FirstMinute: 40 * time.Second, Absent: time.Hour, Answers: []answer{permanent}},
		Steps: []step{{Do: kill{}}, {2 * time.Second, deploy{Change: "Cron", Overlap: 10 * time.Second}}},
	}},
	{name: "a-failover-loses-a-run", on: onMemory, plan: twoRuns(0, accepted, step{55 * time.Second, lossyFailover{}})},
	{name: "a-slow-run-snoozes", on: onMemory, plan: twoRuns(70*time.Second, snoozed)},
	{name: "a-slow-run-spends-an-attempt", on: onMemory, plan: twoRuns(70*time.Second, retryable)},
	{name: "a-slow-run-meets-a-crash", on: onMemory, plan: twoRuns(90*time.Second, accepted, step{70 * time.Second, kill{}})},
	{name: "a-slow-run-meets-a-deploy", on: onMemory, plan: twoRuns(5*time.Minute, accepted, step{70 * time.Second, deploy{Change: "To", Overlap: time.Second}})},
	{name: "a-run-is-replayed-while-the-next-follows-in-a-batch", on: onMemory, plan: plan{
		Seed: 20719, Shards: 1, Relays: 1,
		Routes: []route{{
			Settings: relay.Route{Name: "r0", Topics: []string{"**"}}, Mode: "handler", BatchSize: 2,
			Schedules: []schedule{{Topic: "b", Minutes: []int{0, 1}}},
		}},
		Runs: cronRuns{Takes: 7900 * time.Millisecond, Answers: []answer{snoozed}},
		Steps: []step{
			{Do: load{Name: "manual", Topics: []string{"b"}, Count: 4, Over: 140800 * time.Millisecond, TopicKeys: true}},
			{75400 * time.Millisecond, pause{For: 66500 * time.Millisecond}},
			{146400 * time.Millisecond, act{Action: admin.Replay, Percent: 100}},
		},
	}},
	{name: "a-run-is-retried-during-the-next", on: onMemory, plan: twoRuns(20*time.Second, permanent, step{70 * time.Second, act{Action: admin.Retry, Percent: 100}})},
}
