package poll_test

import (
	"context"
	"testing"
	"time"
)

// waitProbe is a context that has ended, and notes whether somebody was about to wait for it.
type waitProbe struct {
	context.Context
	waited bool
}

func (p *waitProbe) Done() <-chan struct{} {
	p.waited = true
	return p.Context.Done()
}

// vouchesSince reports whether the store tells the relay that neither the roster nor the timers have changed.
func (s *sleeper) vouchesSince(since time.Time) bool {
	ended, cancel := context.WithCancel(s.t.Context())
	cancel()
	probe := &waitProbe{Context: ended}
	s.store.AwaitChange(probe, since)
	return probe.waited
}

// Under load, polls do not look at the roster and the timers. So the relay must ask for itself again.
func TestChangesReachARelayWhileLoadWakesIt(t *testing.T) {
	for name, change := range map[string]struct{ sql, question string }{
		"a timer":       {`SELECT {s}.schedule(topic => 'orders', payload => '{}', key => 'k', not_before => now())`, aTimerSearch},
		"a pause":       {`INSERT INTO {s}.route (name, paused_at) VALUES ('other', now())`, aRosterRead},
		"another relay": {`INSERT INTO {s}.member (owner, routes, expires) VALUES ('other', '{}', now() + interval '1 hour')`, aRosterRead},
		"a retry": {`INSERT INTO {s}.parked (route, shard, seq, state, due_at, replay, key, id, topic, created_at, type, content_type)
			SELECT 'all', shard, seq, 'pending', now(), 1, key, id, topic, created_at, type, content_type
			FROM {s}.messages WHERE type = 'old'`, aLookForDue},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSleeper(t)
			s.exec(`SELECT {s}.enqueue(topic => 'orders', payload => '{}', type => 'old')`)
			s.awaitSleep()
			s.await("the store vouches that nothing has changed", func() bool { return s.vouchesSince(time.Now()) })
			asleep := time.Now()
			underLoad := func(what string, ok func() bool) {
				t.Helper()
				s.await(what, func() bool { s.enqueue(1, "orders"); return ok() })
			}
			// A poll has ended once the next one begins.
			underLoad("a poll leaves out the roster and the timers", func() bool {
				return len(s.statements.times(aPoll, asleep)) >= len(s.statements.times(aSleepingPoll, asleep))+2
			})
			s.exec(change.sql)
			changed := time.Now()
			if s.vouchesSince(asleep) {
				t.Error("the store still says that nothing has changed, although it no longer looks")
			}
			underLoad("the relay asks", func() bool { return len(s.statements.times(change.question, changed)) > 0 })
			s.awaitAll()
		})
	}
}
