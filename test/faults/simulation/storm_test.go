package simulation

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// storm returns a plan with many discards, erasures and retries while long calls run, usually during a deploy.
// Most handlers have a give-up function.
func storm(seed int64) plan {
	r := rand.New(rand.NewPCG(uint64(seed), 8))
	p := duringSlowCalls(pick(r, handler, handler, webhook), pick(r, 1, 2, 3))
	switch r.IntN(5) {
	case 0:
		p.Routes = batchHandler(4, relay.Route{Concurrency: 16}, receiver{Retry: 10})
	case 1: // a broker's batches
		p.Routes = []route{{Settings: plain[0].Settings, Mode: plain[0].Mode, Receiver: receiver{Retry: 15, Fail: 5, Latency: 700 * time.Millisecond}}}
		p.Steps = []step{{8 * time.Second, load{Name: "quick", Topics: onlyA, Count: 150, Keys: 20, Over: 20 * time.Second}}}
	default:
		p.Routes[0].Receiver = receiver{Retry: 15, Fail: 5}
	}
	p.Seed, p.Latency = seed, pick(r, 0, 20*time.Millisecond, 100*time.Millisecond)
	if r.IntN(3) == 0 {
		p.Routes[0].Settings.OnFailure = relay.Release
	}
	add := func(e event) { p.Steps = append(p.Steps, step{8*time.Second + upTo(r, 22*time.Second), e}) }
	atEndOfLease := []statement{"Settle", "HandBack", "ParkCalls", "Acquire", "Close"}
	for range 3 + r.IntN(6) {
		add(pick[event](r,
			act{Action: admin.Discard, Percent: 10}, act{Action: admin.Discard, Percent: 30}, act{Action: admin.Retry, Percent: 100},
			erase{Key: pick(r, "k1", "k2", "k3")},
			interrupt{Statement: pick(r, append(atEndOfLease, "EndCalls")...), By: revocation, Committed: r.IntN(2) == 0},
		))
	}
	if r.IntN(2) == 0 {
		add(interrupt{Statement: pick(r, append(atEndOfLease, "Receive")...), By: cut, Committed: r.IntN(3) > 0})
	}
	if r.IntN(3) > 0 {
		const overlap = 3 * time.Second
		add(pick[event](r, restart{}, deploy{Change: "To", Overlap: overlap}, deploy{Change: "Topics", Overlap: overlap}, pause{For: overlap}))
	}
	if r.IntN(3) > 0 {
		p.Routes[0].GiveUp = drawGiveUp(r, onlyA)
		add(load{Name: "brief", Topics: onlyA, Count: 12, Keys: 4, Expiring: 50, Lifetime: time.Second, Answers: []answer{permanent, snoozed, accepted}})
		add(act{Action: admin.Replay, Percent: 30})
	}
	return p
}

// storms gives SQLite more plans than backend.plans does, because memstore cannot erase.
func (b backend) storms() int {
	switch {
	case *planCount > 0 || testsize.Full():
		return b.plans()
	case b.name == inMemory.name:
		return b.plans() / 2
	case b.name == sqliteFakeTime.name && !testsize.Quick():
		return testsize.PickWide(4, 12)
	}
	return 1
}

func TestStorms(t *testing.T) {
	t.Parallel()
	firstSeed := firstSeeds(t)
	onEachBackend(t, func(t *testing.T, b backend) {
		first := firstSeed(b)
		var names []string
		for i := range b.storms() {
			names = append(names, fmt.Sprint(first+int64(i)))
		}
		together(t, b, names, func(t *testing.T, i int) { verify(t, b, storm(first+int64(i)), optionsFor(b)) })
	})
}
