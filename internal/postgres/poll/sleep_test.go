package poll_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/idletest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// statementLog records when a pool begins each statement.
type statementLog struct {
	mu  sync.Mutex
	all []loggedStatement
}

type loggedStatement struct {
	sql string
	at  time.Time
}

func (s *statementLog) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, loggedStatement{data.SQL, time.Now()})
	return ctx
}

func (s *statementLog) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// times returns when the statements with this part began, from since on.
func (s *statementLog) times(part string, since time.Time) (times []time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, statement := range s.all {
		if statement.at.After(since) && strings.Contains(statement.sql, part) {
			times = append(times, statement.at)
		}
	}
	return times
}

// Parts of statements.
const (
	aPoll         = "UNION ALL SELECT -1"
	aSleepingPoll = "idle_state\"("
	aRead         = "BETWEEN"
	anArming      = "pg_notify($2, $3)"
	aTimerSearch  = "next_timer("
	aRosterRead   = "AS roster"
	aLookForDue   = "RECURSIVE earliest"
	aScheduleRead = ".cron AS c ON true"
)

// A sleeping relay's pause is longer than this, and that of any other is much shorter.
const sleepingPause = 800 * time.Millisecond

// sleeper is a relay whose statements are recorded. It has a hundred schedules that are not due.
type sleeper struct {
	*outboxRig
	statements statementLog
	stop       func() error
}

func newSleeper(t *testing.T, url string, connections int32) *sleeper {
	t.Helper()
	s := &sleeper{outboxRig: newOutboxRig(t, poolAt(t, url), "postrider", 4, "all")}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	config.MaxConns, config.ConnConfig.Tracer = connections, &s.statements
	postgres.Watchful(config, 0)
	if s.relayPool, err = pgxpool.NewWithConfig(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.relayPool.Close)
	s.schedules = idletest.DistantSchedules()
	_, s.stop = s.startRelay()
	return s
}

func startSleeper(t *testing.T) *sleeper {
	t.Helper()
	testsize.Slow(t)
	t.Parallel()
	return newSleeper(t, pgtemplate.Migrated(t, postgres.Options{Shards: 4}), 4)
}

// awaitPause waits for a pause between two polls that fits, and returns when the poll after it began.
func (s *sleeper) awaitPause(what, part string, fits func(time.Duration) bool) (began time.Time) {
	s.t.Helper()
	since := time.Now()
	s.await(what, func() bool {
		polls := s.statements.times(part, since)
		if n := len(polls); n >= 2 && fits(polls[n-1].Sub(polls[n-2])) {
			began = polls[n-1]
		}
		return !began.IsZero()
	})
	return began
}

func (s *sleeper) awaitSleep() (lastPoll time.Time) {
	s.t.Helper()
	return s.awaitPause("the relay falls asleep", aSleepingPoll, func(pause time.Duration) bool { return pause > sleepingPause })
}

// awaitUsualPace waits until the relay has polled six times in less time than three sleeping pauses.
func (s *sleeper) awaitUsualPace() {
	s.t.Helper()
	since := time.Now()
	s.await("the relay polls at its usual pace", func() bool {
		polls := s.statements.times(aPoll, since)
		return len(polls) >= 6 && polls[len(polls)-1].Sub(polls[len(polls)-6]) < 3*sleepingPause
	})
}

// begin runs a statement in a transaction that stays open, at most until the test ends.
func (s *sleeper) begin(sql string) pgx.Tx {
	s.t.Helper()
	tx, err := s.pool.Begin(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	if _, err := tx.Exec(s.t.Context(), sql); err != nil {
		s.t.Fatal(err)
	}
	return tx
}

func (s *sleeper) awaitAll() {
	s.t.Helper()
	s.await("all messages arrive", func() bool { return s.missing("all") == 0 })
}

// expectWaking enqueues until a message is read before a sleeping relay's next poll. A busy machine needs several.
func (s *sleeper) expectWaking() (lastPoll time.Time) {
	s.t.Helper()
	s.await("a message wakes the relay", func() bool {
		lastPoll = s.awaitSleep()
		s.enqueue(1, "orders")
		s.awaitAll()
		return s.statements.times(aRead, lastPoll)[0].Sub(lastPoll) < sleepingPause
	})
	return lastPoll
}

const listenersSQL = `FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'SET %LISTEN postrider_wake'`

func (s *sleeper) listeners() int { return s.count(`SELECT count(*) ` + listenersSQL) }

// notifications counts those that producers and relays have sent since the call.
func (s *sleeper) notifications() func() int {
	s.t.Helper()
	ctx := s.t.Context()
	conn, err := pgx.ConnectConfig(ctx, s.pool.Config().ConnConfig)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	if _, err := conn.Exec(ctx, `LISTEN postrider_wake`); err != nil {
		s.t.Fatal(err)
	}
	return func() int {
		s.exec(`NOTIFY postrider_wake, 'end'`)
		for count := 0; ; count++ {
			n, err := conn.WaitForNotification(ctx)
			if err != nil {
				s.t.Fatal(err)
			}
			if n.Payload == "end" {
				return count
			}
		}
	}
}

func TestAMessageWakesASleepingRelay(t *testing.T) {
	s := startSleeper(t)
	s.expectWaking()
	s.expectWaking()
	if err := s.stop(); err != nil {
		t.Fatal(err)
	}
	s.await("the listener ends with the relay", func() bool { return s.listeners() == 0 && s.relayPool.Stat().AcquiredConns() == 0 })
}

// Only the first commit notifies, and each arming. A pause of the test's own load may let the relay fall asleep again.
func TestNoCommitNotifiesUnderSteadyLoad(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	load := func(commits int) (notified, armings int) {
		count, began := s.notifications(), time.Now()
		for range commits {
			s.enqueue(1, "orders")
			time.Sleep(10 * time.Millisecond)
		}
		return count(), len(s.statements.times(anArming, began))
	}
	if notified, armings := load(20); notified == 0 || notified > 2*(1+armings) {
		t.Errorf("%d of the first commits have notified, with %d armings", notified, armings)
	}
	s.await("300 commits pass without a notification", func() bool {
		notified, armings := load(300)
		if armings == 0 && notified > 2 {
			t.Fatalf("%d commits have notified", notified)
		}
		return notified == 0 && s.listeners() == 0 // under load the relay needs no listener
	})
	s.awaitAll()
}

// The relay still hears its own tests, so it stays asleep.
func TestAMessageWithoutANotificationArrivesWithTheNextPoll(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	for shard := range 4 {
		s.exec(fmt.Sprintf(`ALTER TABLE {s}.log_%d DISABLE TRIGGER commit_order`, shard))
	}
	s.awaitSleep()
	s.enqueue(1, "orders")
	committed := time.Now()
	s.awaitAll()
	read := s.statements.times(aRead, time.Time{})
	polls := slices.DeleteFunc(s.statements.times(aPoll, committed), read[len(read)-1].Before)
	if len(polls) > 3 { // other leases poll while the read begins
		t.Errorf("the message was read after %d polls", len(polls))
	}

	// The next test is not heard, so the relay stays awake and gives the connection back.
	s.await("the listener ends", func() bool { return s.listeners() == 0 })
	s.awaitUsualPace()
}

func TestAnOpenTransactionKeepsTheRelayAwake(t *testing.T) {
	s := startSleeper(t)
	s.await("the relay has begun", func() bool { return len(s.statements.times(aPoll, time.Time{})) > 1 })
	tx := s.begin(`SELECT postrider.enqueue('orders', '{}')`)
	enqueued := time.Now()
	s.await("the relay listens", func() bool { return len(s.statements.times(aSleepingPoll, enqueued)) > 5 })
	s.awaitUsualPace()
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.awaitSleep()
}

// The relay has seen the message's number, and has armed again, before the commit uses the budget up.
func TestARelayFallsAsleepAfterALongTransaction(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	tx := s.begin(`SELECT postrider.enqueue('orders', '{}')`)
	enqueued := time.Now()
	s.await("the relay has armed again", func() bool {
		armings := s.statements.times(anArming, enqueued)
		return len(armings) > 0 && len(s.statements.times(aSleepingPoll, armings[0])) > 3
	})
	committing := time.Now()
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.await("the relay arms", func() bool { return len(s.statements.times(anArming, committing)) > 0 })
	armed := s.statements.times(anArming, committing)[0]
	if polls := slices.DeleteFunc(s.statements.times(aSleepingPoll, committing), armed.Before); len(polls) > 20 {
		t.Errorf("that took %d polls", len(polls))
	}
	s.awaitSleep()
}

func TestARelayStaysAwakeIfProducersCannotNotify(t *testing.T) {
	for name, sql := range map[string]string{
		"no privilege on the sequence": `REVOKE UPDATE ON SEQUENCE {s}.wake_budget FROM PUBLIC`,
		"no function":                  `ALTER FUNCTION {s}.idle_state RENAME TO other`,
	} {
		t.Run(name, func(t *testing.T) {
			s := startSleeper(t)
			s.awaitSleep()
			s.exec(sql)
			s.awaitUsualPace()
			s.enqueue(1, "orders")
			s.awaitAll()
			if log := s.log.String(); strings.Contains(log, "poll the message tables") {
				t.Errorf("the relay says\n%s", log)
			}
		})
	}
}

func TestALostListenerIsReplaced(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	if ended := s.count(`SELECT count(pg_terminate_backend(pid)) ` + listenersSQL); ended != 1 {
		t.Fatalf("there are %d listeners", ended)
	}
	s.expectWaking()
}

// The application shares the pool, and needs all of it.
func TestTheListenerLeavesThePoolWhole(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	s.await("a relay that listens holds no connection of the pool", func() bool {
		return s.relayPool.Stat().AcquiredConns() == 0 && s.listeners() == 1
	})
}

func TestARetryReachesASleepingRelay(t *testing.T) {
	s := startSleeper(t)
	s.enqueue(1, "orders")
	s.awaitAll()
	s.awaitSleep()
	s.exec(`INSERT INTO {s}.parked (route, shard, seq, state, due_at, replay, key, id, topic, created_at, type, content_type)
		SELECT 'all', shard, seq, 'pending', now(), 1, key, id, topic, created_at, type, content_type FROM {s}.messages`)
	retried := time.Now()
	s.await("the relay looks at the message", func() bool { return len(s.statements.times(aLookForDue, retried)) > 0 })
	looked := s.statements.times(aLookForDue, retried)[0]
	if polls := slices.DeleteFunc(s.statements.times(aPoll, retried), looked.Before); len(polls) > 1 {
		t.Errorf("that took %d polls", len(polls))
	}
	s.await("the message is sent again", func() bool { return s.count(`SELECT count(*) FROM {s}.parked`) == 0 })
}

func TestSomeRelaysNeverListen(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *sleeper{
		"a small pool": func(t *testing.T) *sleeper {
			return newSleeper(t, pgtemplate.Migrated(t, postgres.Options{Shards: 4}), 3)
		},
		"two-phase commit": func(t *testing.T) *sleeper {
			return newSleeper(t, pgtest.DatabaseOn(t, pgtest.Server(t, pgtest.TwoPhase)), 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testsize.Slow(t)
			t.Parallel()
			s := start(t)
			silent := time.Now().Add(3 * time.Second)
			s.await("the relay polls in a silence", func() bool { return len(s.statements.times(aPoll, silent)) > 5 })
			if n := len(s.statements.times(aSleepingPoll, time.Time{})); n > 0 || s.listeners() > 0 {
				t.Errorf("the relay has listened, with %d polls", n)
			}
		})
	}
}

// The sleeping poll also reads the roster and the timers, and must not wait for their tables.
func TestALockedTableOfTimersDelaysNoMessage(t *testing.T) {
	s := startSleeper(t)
	s.awaitSleep()
	s.begin(`LOCK TABLE postrider.timer`)
	s.awaitSleep()
	s.enqueue(1, "orders")
	s.awaitAll()
}

// A quiet relay leaves the roster and the timers to its polls. It counts polls to show how soon it notices a change.
func TestAQuietRelayAsksOnlyAfterAChange(t *testing.T) {
	s := startSleeper(t)
	awaitCalm := func() {
		t.Helper()
		s.await("three polls pass without another question", func() bool {
			looks := slices.Concat(s.statements.times(aRosterRead, time.Time{}), s.statements.times(aTimerSearch, time.Time{}))
			return len(looks) > 0 && len(s.statements.times(aSleepingPoll, slices.MaxFunc(looks, time.Time.Compare))) >= 3
		})
	}
	expectQuestion := func(sql, question string) {
		t.Helper()
		s.exec(sql)
		changed := time.Now()
		s.await("the relay asks after "+sql, func() bool {
			if polls := len(s.statements.times(aSleepingPoll, changed)); polls > 4 {
				t.Fatalf("the relay has not asked within %d polls after %s", polls, sql)
			}
			return len(s.statements.times(question, changed)) > 0
		})
	}
	awaitCalm()
	began := time.Now()
	s.await("the relay renews its place on the roster", func() bool { return len(s.statements.times(aRosterRead, began)) > 0 })
	s.awaitSleep()
	expectQuestion(`INSERT INTO {s}.route (name, paused_at) VALUES ('other', now())`, aTimerSearch)
	awaitCalm()
	expectQuestion(`INSERT INTO {s}.member (owner, routes, expires) VALUES ('other', '{}', now() + interval '1 hour')`, aTimerSearch)
	s.awaitSleep()
	s.awaitSleep()
	expectQuestion(`SELECT {s}.schedule(topic => 'orders', payload => '{}', key => 'k', not_before => now() + interval '1 second')`, aTimerSearch)

	// At its start the relay reads the schedules three times, and at most once more for each of its four leases.
	if reads := len(s.statements.times(aScheduleRead, time.Time{})); reads == 0 || reads > 3+4 {
		t.Errorf("the relay has read the schedules %d times", reads)
	}
}
