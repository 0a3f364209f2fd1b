package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/testkit/timertest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// TestTimers gives each part only its role.
func TestTimers(t *testing.T) {
	testsize.Slow(t)
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		timertest.Run(t, timertest.Options{}, func(t *testing.T) timertest.Store[*sql.Tx] {
			s := emptyShop(t, f)
			s.must(s.migrate(2))
			s.must(s.grantRoles(2))
			return timertest.Store[*sql.Tx]{
				Inserter: mysqlstore.SQL{}, Begin: s.as("writer").db.Begin, Commit: (*sql.Tx).Commit, Rollback: (*sql.Tx).Rollback,
				Relay: openStore(t, s.as("relay").config), Admin: openStore(t, s.as("operator").config).Admin(),
				Age: func(by time.Duration) error {
					return s.try(s.db, "UPDATE postrider_timer SET created_at = created_at - INTERVAL ? MICROSECOND", by.Microseconds())
				},
			}
		})
	})
}

// firer returns that of a store which numbers no messages, so they stay in postrider_outbox.
func (s *shop) firer() timers.Firer { return openStore(s, s.config).Timers() }

func (s *shop) timerTable() timers.Table[admin.Entry] {
	return openStore(s, s.config).Admin().TimerTable()
}

func (s *shop) pass(f timers.Firer) timers.Pass {
	s.Helper()
	pass, err := f.Fire(s.ctx)
	s.must(err)
	return pass
}

// fire makes passes until so many timers have fired, and so many were broken.
func (s *shop) fire(f timers.Firer, fired, broken int) {
	s.Helper()
	for end := time.Now().Add(time.Minute); (fired > 0 || broken > 0) && time.Now().Before(end); {
		pass := s.pass(f)
		fired, broken = fired-pass.Fired, broken-len(pass.Broken)
		if !pass.More {
			time.Sleep(20 * time.Millisecond)
		}
	}
	if fired != 0 || broken != 0 {
		s.Fatalf("%d timers have not fired, and %d were not reported as broken", fired, broken)
	}
}

// fillTimers adds timers that have the same times. Their keys begin with the prefix.
func (s *shop) fillTimers(prefix string, n int, due time.Time) {
	s.Helper()
	s.run(s.db, `INSERT INTO postrider_timer (message_key, topic, payload, not_before)
		SELECT CONCAT(?, ROW_NUMBER() OVER ()), 'orders', REPEAT('x', 200), ? FROM (SELECT 1 FROM postrider_key_lock, postrider_inbox_lock LIMIT ?) AS n`,
		prefix, due.Format(time.DateTime), n)
}

// pausePass returns when a pass is about to send a packet with the text. finish lets it go on, and
// returns its error.
func (s *shop) pausePass(text string) (finish func() error) {
	s.Helper()
	reached := make(chan struct{})
	resumed, resume := context.WithCancel(s.ctx)
	var once sync.Once
	f := s.watched(func(packet string) error {
		if strings.Contains(packet, text) {
			once.Do(func() {
				close(reached)
				<-resumed.Done()
			})
		}
		return nil
	}).firer()
	passed := s.start(func() error {
		_, err := f.Fire(s.ctx)
		return err
	})
	select {
	case <-reached:
	case err := <-passed:
		s.Fatalf("the pass has ended before %q: %v", text, err)
	}
	return func() error {
		resume()
		return <-passed
	}
}

func typedTimer(key, eventType string, due time.Time) outbox.Timer {
	timer := timerOf(key, due)
	timer.Type = eventType
	return timer
}

const firedTypes = "SELECT GROUP_CONCAT(type ORDER BY arrival) FROM postrider_outbox WHERE type <> ''"

func TestOpenPassBlocksOnlyItsOwnTimers(t *testing.T) {
	eachShop(t, func(s *shop) {
		large := timerOf("d", time.Date(1, 1, 1, 0, 0, 1, 0, time.UTC))
		large.Payload = make([]byte, 100<<10)
		s.must(s.schedule(timerOf("b", longAgo), large, timerOf("f", farAhead)))
		second := s.firer()
		finish := s.pausePass("COMMIT; SET")

		if pass := s.pass(second); !pass.Busy || pass.Fired > 0 {
			s.Errorf("a second relay: %+v", pass)
		}
		impatient := s.with("innodb_lock_wait_timeout=1")
		s.must(impatient.commit(outbox.Message{Topic: "orders"}))
		s.must(impatient.schedule(timerOf("a", longAgo), timerOf("c", longAgo.Add(-time.Hour)), timerOf("e", farAhead), timerOf("f", longAgo)))

		tx := s.begin()
		cancelled := s.start(func() error {
			if waited, err := shopWriter.Cancel(s.ctx, tx, "orders", "b", ""); err != nil || waited {
				return fmt.Errorf("cancel of a timer that is firing: %t, %w", waited, err)
			}
			return nil
		})
		s.untilBlocked(1)
		s.must(errors.Join(finish(), <-cancelled))
		s.has("SELECT GROUP_CONCAT(message_key, LENGTH(payload) ORDER BY arrival) FROM postrider_outbox", "d102400,b0,0")
	})
}

func TestFrozenPassIsTakenOver(t *testing.T) {
	t.Parallel()
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		s.must(s.migrate(1))
		s.must(s.schedule(timerOf("k", longAgo)))
		finish := s.pausePass("COMMIT; SET")
		s.fire(s.firer(), 1, 0)
		s.fails(finish(), "fire timers")
		s.has("SELECT count(*) FROM postrider_outbox", "1")
	})
}

func TestTimerChangedDuringAPassKeepsItsOrder(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.schedule(typedTimer("k", "second", longAgo), typedTimer("p", "postponed", longAgo)))
		finish := s.pausePass("JSON_TABLE") // after the list, and before the locks
		s.must(s.schedule(typedTimer("k", "first", longAgo), typedTimer("k", "second", longAgo), typedTimer("p", "postponed", farAhead)))
		s.must(finish())
		s.has(firedTypes, "first,second")
	})
}

func TestTimerBeforeTheStartOfAPassIsNotOvertaken(t *testing.T) {
	eachShop(t, func(s *shop) {
		f := s.firer()
		s.fillTimers("backlog", 1001, longAgo)
		if pass := s.pass(f); !pass.More {
			s.Fatalf("got %+v", pass)
		}
		s.must(s.schedule(typedTimer("k", "second", longAgo.Add(time.Hour)), typedTimer("k", "first", longAgo.Add(-time.Hour)), timerOf("alone", longAgo.Add(-time.Hour))))
		s.fire(f, 4, 0)
		s.has(firedTypes, "first,second")
	})
}

func TestHotTimerFires(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.schedule(timerOf("held", longAgo), timerOf("hot", longAgo.Add(time.Hour))))
		s.cancels(s.begin(), "held", true)
		// Each transaction ends only when the next one waits for the timer, so it is never free.
		first := s.begin()
		s.must(shopWriter.Schedule(s.ctx, first, timerOf("hot", longAgo.Add(time.Hour))))
		ctx, stop := context.WithCancel(s.ctx)
		replaced := s.start(func() error {
			holder := first
			for ctx.Err() == nil {
				next := s.begin()
				waited := s.start(func() error { return shopWriter.Schedule(s.ctx, next, timerOf("hot", longAgo.Add(time.Hour))) })
				time.Sleep(50 * time.Millisecond)
				if err := errors.Join(holder.Commit(), <-waited); err != nil {
					return err
				}
				holder = next
			}
			return holder.Rollback()
		})
		s.fire(s.firer(), 1, 0)
		stop()
		s.must(<-replaced)
		s.has("SELECT GROUP_CONCAT(message_key) FROM postrider_outbox", "hot")
	})
}

func TestLockedAndBrokenTimersStopNoOther(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.fillTimers("locked", 2100, longAgo)
		tx := s.beginAt(sql.LevelReadCommitted)
		s.run(tx, "UPDATE postrider_timer SET changes = 1")
		s.fillTimers("broken", 1100, longAgo.Add(time.Hour))
		s.must(s.schedule(timerOf("a", longAgo.Add(time.Hour)), timerOf("z", longAgo.Add(time.Hour))))
		s.run(s.db, "ALTER TABLE postrider_outbox ADD CONSTRAINT house_rule CHECK (message_key NOT LIKE 'broken%')")
		f := s.firer()
		s.fire(f, 2, 1100)
		if pass := s.pass(f); pass.More || len(pass.Broken) > 0 || !pass.Waiting {
			s.Errorf("with nothing to do: %+v", pass)
		}
		summary, err := s.timerTable().Summary(s.ctx)
		if err != nil || summary.Broken != 1100 || !strings.Contains(summary.FirstBroken.Error, "house_rule") {
			s.Fatalf("got %+v, %v", summary, err)
		}

		s.must(tx.Rollback())
		s.run(s.db, "ALTER TABLE postrider_outbox DROP CONSTRAINT house_rule")
		s.must(s.schedule(timerOf("broken1", longAgo))) // a replacement is not broken
		s.fire(f, 2101, 0)
		s.run(s.db, "UPDATE postrider_timer SET retry_at = retry_at - INTERVAL 1 MINUTE")
		s.fire(f, 1099, 0)
		s.has("SELECT CONCAT(count(*), ' ', count(DISTINCT message_key)) FROM postrider_outbox", "3202 3202")
	})
}

func TestDeleteHoldsNoTimerWhileItWaits(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.schedule(timerOf("a", farAhead), timerOf("b", farAhead), timerOf("c", farAhead)))
		table := s.timerTable()
		list, err := table.Scan(s.ctx, timers.Query{Limit: 10})
		s.must(err)
		tx := s.begin()
		s.cancels(tx, "b", true)
		deleted := s.start(func() error {
			_, err := table.Delete(s.ctx, list, &admin.Entry{})
			return err
		})
		s.untilBlocked(1)
		s.cancels(tx, "a", true)
		s.must(errors.Join(tx.Rollback(), <-deleted))
		s.has("SELECT count(*) FROM postrider_timer", "0")
	})
}

func TestPassReadsOnlyItsOwnTimers(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.fillTimers("waiting", 5000, farAhead)
		var requests atomic.Int64
		store := openStore(s, s.watched(func(string) error { requests.Add(1); return nil }).config)
		f := store.Timers()
		// The pool has one connection, so the counters of its session are the firer's.
		reads := func(during func()) (sum int) {
			for _, sign := range []int{-1, 1} {
				rows, err := store.Admin().(interface {
					QueryContext(context.Context, string, ...any) (*sql.Rows, error)
				}).QueryContext(s.ctx, "SHOW SESSION STATUS WHERE variable_name IN ('Handler_read_key', 'Handler_read_next')")
				s.must(err)
				for rows.Next() {
					var n int
					s.must(rows.Scan(new(string), &n))
					sum += sign * n
				}
				s.must(rows.Err())
				if sign < 0 {
					during()
				}
			}
			return sum
		}
		idle := reads(func() {
			before := requests.Load()
			s.pass(f)
			if got := requests.Load() - before; got != 1 {
				s.Errorf("an idle pass sends %d requests", got)
			}
		})
		s.run(s.db, "UPDATE postrider_timer SET not_before = '2001-01-01'")
		s.fire(f, 1000, 0)
		if full := reads(func() { s.fire(f, 1000, 0) }); idle > 10 || full > 8000 {
			s.Errorf("an idle pass reads %d rows, and one with 1000 timers %d", idle, full)
		}
	})
}

func TestLargePayloadsApplyToTimers(t *testing.T) {
	large := timerOf("k", longAgo)
	large.Payload = make([]byte, 16<<20+1)
	eachShop(t, func(s *shop) {
		s.fails(s.schedule(large), "16777216")
		s.must(mysqlstore.AllowLargePayloads(s.ctx, s.db))
		s.must(s.schedule(large))
		s.downgradeToNoTimers()
		s.must(s.migrate(0))
		s.must(s.schedule(large))
		s.fire(s.firer(), 1, 0)
		s.has("SELECT LENGTH(payload) FROM postrider_outbox", "16777217")
	})
}

func BenchmarkFireTimers(b *testing.B) {
	for _, flavor := range []mysqltest.Flavor{mysqltest.MariaDB, mysqltest.MySQL8} {
		b.Run(string(flavor), func(b *testing.B) {
			s := emptyShop(b, flavor)
			s.must(s.migrate(1))
			s.fillTimers("k", b.N, longAgo)
			f := s.firer()
			b.ResetTimer()
			s.fire(f, b.N, 0)
		})
	}
}
