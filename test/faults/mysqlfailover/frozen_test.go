package mysqlfailover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// frozenLease is longer than the 5 s after which the server ends a silent transaction. A frozen relay
// can have two that end one after the other.
const frozenLease = 6 * time.Second

// life is that of a relay which can freeze.
type life struct {
	database
	freezer
	to    destination
	first *running
}

func (l *life) relay(owner string, store relay.Store) *running {
	route := l.to.route("renamed")
	route.Continue = "main"
	return start(l.t, relay.Config{
		Store: store, Owner: owner, Lease: frozenLease, Routes: []relay.Route{route}, Retention: relay.Retention{Sent: time.Nanosecond},
		Schedules: []relay.Schedule{yearly},
	})
}

// live lets a relay rename a route, take the lease, enqueue a run, number, send, park, clean and stop.
// It returns early if judge freezes the relay.
func live(t *testing.T, f mysqltest.Flavor, within bool, judge func(statement) bool) *life {
	l := &life{database: migrated(t, mysqltest.Database(t, f), 1)}
	l.within = within
	l.thawed, l.thaw = context.WithCancel(t.Context())
	l.exec(`INSERT INTO postrider_cursor (route, shard, token, owner, expires, started, pos, unsettled, topics) VALUES ('main', 0, 1, '', 0, 0, 0, '[]', '["**"]')`)
	l.exec(`INSERT INTO postrider_outbox (topic, message_key, payload, not_before)
		VALUES ('t', 'k', 'refuse', NULL), ('t', 'k', 'blocked', NULL), ('t', '', 'later', '2999-01-01')`)
	l.exec(dueScheduleSQL)
	login := l.login.Clone()
	login.DialFunc = l.dial
	store := open(t, login)
	l.setJudge(judge)
	defer l.setJudge(nil)
	l.first = l.relay("first", store)
	until := func(what string, done func() bool) (goesOn bool) {
		await(t, what, func() bool { return l.frozen.Load() || done() })
		return !l.frozen.Load()
	}
	if !until("it parks", func() bool { return l.number(`SELECT count(*) FROM postrider_parked`) == 3 && l.hasRun() }) {
		return l
	}
	l.write(1)
	if until("it cleans", func() bool { return l.settled() && l.number(`SELECT count(*) FROM postrider_log_0 WHERE seq = 5`) == 0 }) {
		l.first.stop()
		until("it stops", l.first.ended.Load)
	}
	return l
}

// hasRun reports whether the schedule's run has been enqueued.
func (l *life) hasRun() bool { return l.number(`SELECT count(last_run) FROM postrider_cron`) == 1 }

// settled reports whether the outcome of each message is saved.
func (l *life) settled() bool {
	return l.number(`SELECT count(*) FROM postrider_cursor JOIN postrider_counter USING (shard)
		WHERE route = 'main' AND pos = last_seq AND unsettled = '[]' AND NOT EXISTS (SELECT 1 FROM postrider_outbox)`) == 1
}

func (l *life) flows() {
	l.t.Helper()
	l.write(2 * keys)
	l.arrived(&l.to)
	await(l.t, "a relay settles", l.settled)
}

// inTheWay reports whether the frozen relay still has its lease, or a transaction that may lock.
func (l *life) inTheWay() (yes bool, err error) {
	ports := []string{"0"}
	for port := range l.writers.Range {
		ports = append(ports, fmt.Sprint(port))
	}
	err = l.db.QueryRowContext(l.t.Context(), `SELECT EXISTS (SELECT 1 FROM postrider_cursor WHERE owner = 'first' AND expires > timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', utc_timestamp(6)))
		OR EXISTS (SELECT 1 FROM information_schema.processlist WHERE db = database() AND substring_index(host, ':', -1) IN (`+strings.Join(ports, ", ")+`))`).Scan(&yes)
	return yes, err
}

// replace starts a second relay, and waits until messages flow. Then the first one wakes up, which
// must do no harm.
func (l *life) replace() {
	l.relay("second", open(l.t, l.login))
	programs.WithinTwoLeases(l.t, frozenLease, l.inTheWay, l.flows)
	await(l.t, "the run is enqueued", l.hasRun)
	l.thaw()
	l.flows()
	if _, sent := l.to.places.Load("blocked"); sent {
		l.t.Error("a message has overtaken the failed one of its key")
	}
}

// A first run lists the statements of a relay. Then each statement gets a run that freezes after it,
// and one that freezes within it. The smaller sizes draw a few of those that follow a lock.
func TestFreezeAfterEachStatement(t *testing.T) {
	t.Parallel()
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		var all []statement
		t.Run("list", func(t *testing.T) {
			live(t, f, false, func(s statement) bool {
				if !slices.Contains(all, s) && (testsize.Full() || strings.Contains(s.before, "FOR UPDATE")) {
					all = append(all, s)
				}
				return false
			})
		})
		var freezes atomic.Int64
		t.Cleanup(func() {
			if freezes.Load() == 0 {
				t.Fatal("it was never frozen")
			}
			t.Logf("%d statements, %d freezes", len(all), freezes.Load())
		})
		runs := testsize.Rand(testsize.Seed(t), "statements").Perm(2 * len(all))
		for _, i := range runs[:min(testsize.Pick(3, len(runs)), len(runs))] {
			at, within := all[i/2], i%2 == 1
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				l := live(t, f, within, func(s statement) bool { return s == at })
				if !l.frozen.Load() {
					return // some statements depend on the timing
				}
				t.Logf("frozen at (within: %v): %s\nbefore that: %s", within, at.text, at.before)
				freezes.Add(1)
				l.replace()
			})
		}
	})
}
