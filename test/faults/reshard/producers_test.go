package reshard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// producers write until they are stopped. Each key belongs to one of them, so its messages commit in the order of
// their numbers.
type producers struct {
	s      *shop
	stop   func()
	all    []*producer
	outage atomic.Int64 // odd while writes may fail
}

type producer struct {
	prefix  string // of its keys
	paths   []path // it takes them in turn
	commits atomic.Int64
	hurry   chan struct{} // ends a pause
}

// produce starts a producer for each path, and two that change the path with each write. One of these writes the
// held keys of park.
func (s *shop) produce(paths ...path) *producers {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	p := &producers{s: s, stop: func() { cancel(); running.Wait() }}
	s.t.Cleanup(p.stop)
	start := func(prefix string, paths ...path) {
		one := &producer{prefix: prefix, paths: paths, hurry: make(chan struct{}, 1)}
		p.all = append(p.all, one)
		running.Go(func() { p.run(ctx, one) })
	}
	for _, one := range paths {
		start(strings.ReplaceAll(one.name, " ", "-"), one)
	}
	shared := slices.DeleteFunc(slices.Clone(paths), func(p path) bool { return p.keys != anyKeys && p.keys != severalKeys })
	start("shared", shared...)
	start("held", shared...)
	p.awaitWrites()
	return p
}

// keysEach is how many keys a producer has.
const keysEach = 8

func (p *producers) run(ctx context.Context, one *producer) {
	random := testsize.Rand(0, one.prefix)
	// The pauses grow while the test waits for something else. Otherwise a busy machine would get a larger backlog.
	const shortest = 100 * time.Millisecond
	pause, longest := shortest, time.Duration(testsize.Pick(3000, 200))*time.Millisecond
	for turn := 0; ; turn++ {
		select {
		case <-ctx.Done():
			return
		case <-one.hurry:
			pause = shortest
		case <-time.After(pause/2 + time.Duration(random.Int64N(int64(pause)))):
			pause = min(3*pause, longest)
		}
		path := one.paths[turn%len(one.paths)]
		next := func() message { return p.s.message(spreadKey(one.prefix, random.IntN(keysEach))) }
		messages := []message{next()}
		switch path.keys {
		case severalKeys:
			messages = append(messages, next(), next())
		case newKeys:
			messages[0].Key = fmt.Sprint(one.prefix, "-", messages[0].N)
		case noKeys:
			messages[0].Key = ""
		}
		outage := p.outage.Load()
		err := path.write(p.s.t.Context(), messages)
		switch {
		case err == nil:
			one.commits.Add(1)
		case outage%2 == 0 && outage == p.outage.Load() && p.s.t.Context().Err() == nil:
			p.s.t.Errorf("a write of %s has failed: %v", path.name, err)
			return
		}
	}
}

// spreadKey returns a producer's key i. Of 8 shards it is in shard i. Of 32 shards, most keys are in a new one.
func spreadKey(prefix string, i int) string { return keyIn(prefix, i+8*(i%3), 32) }

// awaitWrites waits until each producer has begun and committed another write.
func (p *producers) awaitWrites() {
	p.s.t.Helper()
	var before []int64
	for _, one := range p.all {
		before = append(before, one.commits.Load())
	}
	programs.Eventually(p.s.t, "the producers write", nil, func() error {
		if p.s.t.Failed() {
			p.s.t.FailNow()
		}
		var late []string
		for i, one := range p.all {
			if one.commits.Load() < before[i]+2 {
				late = append(late, one.prefix)
				one.wake()
			}
		}
		return programs.Unless(late == nil, "%v do not", late)
	})
}

// awaitBlocked waits until at least n paths wait for a lock. Timers do not count.
func (p *producers) awaitBlocked(n int) {
	p.s.t.Helper()
	for _, one := range p.all {
		one.wake()
	}
	p.s.awaitSome("producers wait", fmt.Sprintf(`SELECT FROM pg_stat_activity WHERE usename = '%s' AND wait_event_type = 'Lock'
		AND application_name <> 'timer' HAVING count(DISTINCT application_name) >= %d`, application, n))
}

// awaitAttempt waits until a write waits for a lock, or a new one has committed.
func (p *producers) awaitAttempt() {
	p.s.t.Helper()
	last := p.s.numbers.Load()
	for _, one := range p.all {
		one.wake()
	}
	p.s.awaitSome("a producer tries to write", fmt.Sprintf(`SELECT FROM pg_stat_activity WHERE usename = '%s' AND wait_event_type = 'Lock'
		UNION ALL SELECT FROM written WHERE n > %d`, application, last))
}

func (p *producer) wake() {
	select {
	case p.hurry <- struct{}{}:
	default:
	}
}

// during lets writes fail while work runs, and until each producer has a new connection.
func (p *producers) during(work func()) {
	p.outage.Add(1)
	work()
	p.awaitWrites()
	p.outage.Add(1)
}

// write commits one message for each of a producer's keys.
func (s *shop) write(through path, prefix string) (messages []message) {
	for i := range keysEach {
		messages = append(messages, s.message(spreadKey(prefix, i)))
	}
	s.must(through.write(s.t.Context(), messages))
	return messages
}

// notParked is the condition for the messages that park does not keep back.
const notParked = `key NOT LIKE 'held-%' AND key NOT LIKE 'later-%'`

// park leaves sent, failed, blocked and scheduled messages on two routes. They are in each shard of 4 and of 8.
func (s *shop) park() {
	s.t.Helper()
	function := s.functionPath()
	s.write(function, "held")
	s.receiver.refuse(s.write(function, "held")...)
	s.write(function, "held")
	s.write(s.statementPath("scheduled", ownKeys, "orders",
		`SELECT postrider.enqueue_text('orders', $2::text, $1::text, not_before => now() + interval '1 day')`), "later")
	relay := s.startRelay("--source poll")
	s.awaitSome("the messages are parked", fmt.Sprintf(`SELECT FROM postrider.parked HAVING count(*) = %d`, 2*3*keysEach))
	relay.Stop()
	s.expectParked()
}

// expectParked checks that the messages of park have their states.
func (s *shop) expectParked() {
	s.t.Helper()
	got := column[string](s, `SELECT format('%s %s %s', route, state, count(DISTINCT key)) FROM postrider.messages
		WHERE state IN ('blocked', 'failed', 'scheduled') GROUP BY route, state ORDER BY route, state`)
	want := []string{"archive blocked 8", "archive failed 8", "archive scheduled 8", "orders blocked 8", "orders failed 8", "orders scheduled 8"}
	if !slices.Equal(got, want) {
		s.t.Fatalf("the numbers of keys are %q, want %q", got, want)
	}
}

// unpark lets an operator send the messages of park.
func (s *shop) unpark() {
	s.t.Helper()
	s.expectParked()
	s.receiver.refuse()
	s.run(operator, "retry --state failed --topic orders --yes")
	s.run(operator, "discard --state scheduled --topic orders --yes")
	s.run(operator, "retry --state discarded --now --topic orders --yes")
}
