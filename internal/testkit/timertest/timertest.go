// Package timertest checks a store's timers against outbox.Scheduler and the contract in internal/storage/timers.
// The database must have the clock of the test.
package timertest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Store is an empty, migrated outbox.
type Store[Tx any] struct {
	Inserter         outbox.Inserter[Tx]
	Begin            func() (Tx, error)
	Commit, Rollback func(Tx) error
	Relay            storage.Store
	Admin            admin.Store
	// Age makes all timers look as if they had been scheduled that much earlier. It may move their
	// due times too.
	Age func(time.Duration) error
}

// Options describe the kind of store.
type Options struct {
	// SingleWriter means that an open transaction blocks all others, so no timer is ever seen locked.
	SingleWriter bool
	// FakeTime runs each test in a bubble of testing/synctest.
	FakeTime bool
}

// Run runs the tests, each on a new Store.
func Run[Tx any](t *testing.T, o Options, open func(*testing.T) Store[Tx]) {
	type test struct {
		name string
		run  func(*fixture[Tx])
	}
	tests := []test{
		{"FiredMessageIsUnchanged", firedMessageIsUnchanged[Tx]},
		{"ReplaceAndCancel", replaceAndCancel[Tx]},
		{"RollbackChangesNothing", rollbackChangesNothing[Tx]},
		{"LatestLimitsPostponement", latestLimitsPostponement[Tx]},
		{"NamesAreBytewise", namesAreBytewise[Tx]},
		{"KeyFiresInOrder", keyFiresInOrder[Tx]},
		{"PassIsLimited", passIsLimited[Tx]},
		{"Scan", scanSelects[Tx]},
		{"Delete", deleteRemoves[Tx]},
		{"Summary", summaryCounts[Tx]},
	}
	if !o.SingleWriter {
		tests = append(tests, test{"LockedTimerDelaysOnlyItself", lockedTimerDelaysOnlyItself[Tx]},
			test{"WritersOfANameTakeTurns", writersOfANameTakeTurns[Tx]})
	}
	for _, test := range tests {
		run := func(t *testing.T) { test.run(newFixture(t, open(t))) }
		t.Run(test.name, func(t *testing.T) {
			if o.FakeTime {
				synctest.Test(t, run)
			} else {
				run(t)
			}
		})
	}
}

// patience limits each wait for something that must happen.
const patience = 2 * time.Minute

type fixture[Tx any] struct {
	*testing.T
	store  Store[Tx]
	writer *outbox.Writer[Tx]
	firer  timers.Firer
	table  timers.Table[admin.Entry]
	began  time.Time // in whole milliseconds, which every store keeps
}

func newFixture[Tx any](t *testing.T, s Store[Tx]) *fixture[Tx] {
	return &fixture[Tx]{
		T: t, store: s, writer: outbox.NewWriter(s.Inserter), began: time.Now().Truncate(time.Millisecond),
		firer: s.Relay.Timers(),
		table: s.Admin.TimerTable(),
	}
}

func (f *fixture[Tx]) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// timer returns a timer that is due at the given distance from the start of the test.
func (f *fixture[Tx]) timer(key, payload string, in time.Duration) outbox.Timer {
	return outbox.Timer{Message: outbox.Message{Topic: "orders", Key: key, Payload: []byte(payload), NotBefore: f.began.Add(in)}}
}

func (f *fixture[Tx]) begin() Tx {
	f.Helper()
	tx, err := f.store.Begin()
	f.must(err)
	f.Cleanup(func() { _ = f.store.Rollback(tx) })
	return tx
}

func (f *fixture[Tx]) scheduleIn(tx Tx, list ...outbox.Timer) {
	f.Helper()
	for _, timer := range list {
		f.must(f.writer.Schedule(f.Context(), tx, timer))
	}
}

// schedule commits the timers in one transaction.
func (f *fixture[Tx]) schedule(list ...outbox.Timer) {
	f.Helper()
	tx := f.begin()
	f.scheduleIn(tx, list...)
	f.must(f.store.Commit(tx))
}

func (f *fixture[Tx]) cancelIn(tx Tx, timer outbox.Timer, want bool) {
	f.Helper()
	got, err := f.writer.Cancel(f.Context(), tx, timer.Topic, timer.Key, timer.Type)
	f.must(err)
	if got != want {
		f.Errorf("Cancel of key %q and type %q returns %t", timer.Key, timer.Type, got)
	}
}

func (f *fixture[Tx]) cancel(timer outbox.Timer, want bool) {
	f.Helper()
	tx := f.begin()
	f.cancelIn(tx, timer, want)
	f.must(f.store.Commit(tx))
}

func (f *fixture[Tx]) pass() timers.Pass {
	f.Helper()
	pass, err := f.firer.Fire(f.Context())
	f.must(err)
	if len(pass.Broken) > 0 {
		f.Fatalf("broken timers: %+v", pass.Broken)
	}
	return pass
}

// fire makes passes until n timers have fired, because a store may find one that is long past only in a
// later pass. It returns the passes that fired any.
func (f *fixture[Tx]) fire(n int) (passes []timers.Pass) {
	f.Helper()
	fired := 0
	for end := time.Now().Add(patience); fired < n && time.Now().Before(end); {
		pass := f.pass()
		fired += pass.Fired
		if pass.Fired > 0 {
			passes = append(passes, pass)
		} else {
			time.Sleep(100 * time.Millisecond)
		}
	}
	if fired != n {
		f.Fatalf("%d timers have fired, want %d", fired, n)
	}
	return passes
}

// scan returns all pages of a query.
func (f *fixture[Tx]) scan(q timers.Query) (all []timers.Timer) {
	f.Helper()
	for {
		page, err := f.table.Scan(f.Context(), q)
		f.must(err)
		if len(page) == 0 {
			return all
		}
		if len(page) > q.Limit {
			f.Fatalf("Scan returns %d timers with a limit of %d", len(page), q.Limit)
		}
		last := page[len(page)-1].Name()
		if q.After != nil && *q.After == last {
			f.Fatalf("Scan does not get past %+v", last)
		}
		all, q.After = append(all, page...), &last
	}
}

func (f *fixture[Tx]) waiting() []timers.Timer {
	f.Helper()
	return f.scan(timers.Query{Payloads: true, Limit: 100})
}

// wantWaiting checks the payloads of all timers, in the order of their names.
func (f *fixture[Tx]) wantWaiting(want ...string) {
	f.Helper()
	var got []string
	for _, timer := range f.waiting() {
		got = append(got, string(timer.Payload))
	}
	if !slices.Equal(got, want) {
		f.Errorf("waiting timers: %q, want %q", got, want)
	}
}

type collector struct {
	mu   sync.Mutex
	sent []outbox.Message
}

func (c *collector) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range msgs {
		m.Payload = slices.Clone(m.Payload)
		c.sent = append(c.sent, m)
	}
	return make([]outbox.Result, len(msgs))
}

// withoutFiring is a store whose relay finds no timers.
type withoutFiring struct{ storage.Store }

func (s withoutFiring) Timers() timers.Firer { return s }

func (withoutFiring) Fire(context.Context) (timers.Pass, error) { return timers.Pass{}, nil }

// send returns the messages that were enqueued since its last call, sorted by key, and then as they were
// sent. Its relay fires no timers.
func (f *fixture[Tx]) send() []outbox.Message {
	f.Helper()
	to := &collector{}
	r, err := relay.New(relay.Config{
		Store:  withoutFiring{f.store.Relay},
		Routes: []relay.Route{{Name: "all", Topics: []string{"**"}, Publisher: to}},
	})
	f.must(err)
	ctx, cancel := context.WithTimeout(f.Context(), patience)
	defer cancel()
	_, err = r.RunOnce(ctx)
	f.must(err)
	slices.SortStableFunc(to.sent, func(a, b outbox.Message) int { return strings.Compare(a.Key, b.Key) })
	return to.sent
}

func (f *fixture[Tx]) wantSent(want ...string) {
	f.Helper()
	var got []string
	for _, m := range f.send() {
		got = append(got, string(m.Payload))
	}
	if !slices.Equal(got, want) {
		f.Errorf("sent: %q, want %q", got, want)
	}
}
