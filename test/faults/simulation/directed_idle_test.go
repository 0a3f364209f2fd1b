package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
)

// longSilence is long enough for relays to become quiet, also in real time.
const longSilence = 100 * time.Second

// afterSilence returns a plan in which the relays send a message, and are quiet when the steps begin.
func afterSilence(name string, routes []route, before []step, steps ...step) directed {
	p := plan{Shards: 2, Relays: 2, Routes: routes, Steps: append([]step{{Do: burst("first", 1, 1)}}, before...)}
	for _, s := range steps {
		p.Steps = append(p.Steps, step{longSilence + s.At, s.Do})
	}
	return directed{name: name + "-after-a-silence", long: true, on: []string{"memory", "sqlite-faketime", "sqlite", "postgres", "mysql"}, plan: p}
}

var idlePlans = []directed{
	afterSilence("gap", plain, []step{
		{time.Second, load{Name: "open", Topics: onlyA, Count: 4, PerTransaction: 4, Keyless: 100, Open: longSilence}},
		{2 * time.Second, burst("overtaking", 4, 4)},
	}),
	afterSilence("outage-of-the-store", plain, nil,
		step{Do: partition{All: true, For: 20 * time.Second}},
		step{time.Second, burst("m", 4, 4)}),
	afterSilence("crash", plain, nil,
		step{Do: kill{}},
		step{time.Second, burst("m", 4, 4)}),
	afterSilence("deploy", oneRoute(relay.Route{}, handler, receiver{}), nil,
		step{Do: deploy{Change: "Topics", Overlap: 2 * time.Second}},
		step{time.Second, load{Name: "m", Topics: []string{"a", newTopic}, Count: 20, Keys: 10, Over: 5 * time.Second}}),
	afterSilence("pause", plain, nil,
		step{Do: pause{For: longSilence}},
		step{3 * time.Second, burst("m", 4, 4)}),
	afterSilence("retry", plain, []step{
		{Do: outage{Load: "refused", Answer: permanent, For: 5 * time.Second}},
		{time.Second, burst("refused", 4, 4)},
	}, step{Do: act{Action: admin.Retry, Percent: 100}}),
	afterSilence("scheduled-message", plain, []step{
		{time.Second, load{Name: "m", Topics: onlyA, Count: 2, Scheduled: 100, Delay: 2 * longSilence}},
	}),
	afterSilence("timer", plain, nil,
		step{Do: timerLoad{Name: "timer", Topics: onlyA, Timers: 2, Keys: 2, Actions: 1, Over: time.Second, Delay: longSilence}}),
}
