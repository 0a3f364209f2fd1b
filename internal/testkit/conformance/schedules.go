package conformance

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Schedules tests a store's table of schedules, and the runs that it enqueues. Store includes it.
func Schedules[Tx any](t *testing.T, factory Factory[Tx]) {
	var tests []storeTest[Tx]
	add := func(name string, shards int, run func(*scheduleFixture[Tx])) {
		tests = append(tests, storeTest[Tx]{name: name, shards: shards, run: func(r *storeRig[Tx]) {
			run(&scheduleFixture[Tx]{r, r.h.Store.Schedules()})
		}})
	}
	add("an empty table tells the time", 1, (*scheduleFixture[Tx]).testEmpty)
	add("only changed times move a schedule", 1, (*scheduleFixture[Tx]).testDeclare)
	add("only its route withdraws a schedule", 1, (*scheduleFixture[Tx]).testWithdraw)
	add("a time gets one run", 1, (*scheduleFixture[Tx]).testEnqueue)
	add("a run follows only the run that its relay has seen", 1, (*scheduleFixture[Tx]).testFollows)
	add("concurrent relays enqueue a run once", 1, (*scheduleFixture[Tx]).testConcurrentRelays)
	add("topics compare bytewise", 4, (*scheduleFixture[Tx]).testTopics)
	add("a run waits for no application", 1, (*scheduleFixture[Tx]).testOpenTransaction)
	add("a timer with the same name stays", 1, (*scheduleFixture[Tx]).testTimer)

	add("a run arrives unchanged", 1, (*scheduleFixture[Tx]).testRunIsUnchanged)
	add("a failed run blocks nothing", 1, (*scheduleFixture[Tx]).testFailedRun)
	add("a run that fails after its lease blocks nothing", 1, (*scheduleFixture[Tx]).testFailedCall)
	add("a run that is handed back as failed blocks nothing", 1, (*scheduleFixture[Tx]).testFailedHandBack)
	add("a failed copy of a run blocks its key", 1, (*scheduleFixture[Tx]).testFailedCopy)
	runStoreTests(t, factory, tests)
}

type scheduleFixture[Tx any] struct {
	*storeRig[Tx]
	table schedules.Table
}

// day returns 03:00 UTC of a day in January 2020. Its zone is another one, which a store must not notice.
func day(n int) time.Time {
	return time.Date(2020, time.January, n, 3, 0, 0, 0, time.UTC).In(time.FixedZone("", 5*60*60))
}

// nightly returns a new row that has reached the first day.
func nightly(topic string) schedules.Row {
	return schedules.Row{Topic: topic, ID: uuid.New(), Times: schedules.Times{Cron: "0 3 * * *", TimeZone: "UTC"}, Route: "route", Reached: day(1)}
}

// runOn returns the run of a day. Tests recognize its message by its name.
func runOn(row schedules.Row, n int, name string) schedules.Run {
	return schedules.RunOf(&row, name, day(n))
}

// after returns the row as it is after the run of a day.
func after(row schedules.Row, n int) schedules.Row {
	row.Reached, row.LastRun = day(n), day(n)
	return row
}

func (f *scheduleFixture[Tx]) declare(rows ...schedules.Row) {
	f.tb.Helper()
	f.ok("declare", f.table.Declare(f.ctx, rows))
}

func (f *scheduleFixture[Tx]) enqueueRuns(runs ...schedules.Run) {
	f.tb.Helper()
	ctx, cancel := context.WithTimeout(f.ctx, patience)
	defer cancel()
	f.ok("enqueue runs", f.table.Enqueue(ctx, runs))
}

// has checks all rows of the table.
func (f *scheduleFixture[Tx]) has(want ...schedules.Row) {
	f.tb.Helper()
	got, _, err := f.table.Read(f.ctx)
	f.ok("read the schedules", err)
	same := func(a, b schedules.Row) bool {
		a.Reached, a.LastRun, b.Reached, b.LastRun = a.Reached.UTC(), a.LastRun.UTC(), b.Reached.UTC(), b.LastRun.UTC()
		a.Database, b.Database = "", ""
		return a == b
	}
	if !slices.EqualFunc(got, want, same) {
		f.tb.Fatalf("the table has\n%+v\nwant\n%+v", got, want)
	}
}

func (f *scheduleFixture[Tx]) testEmpty() {
	before := f.now().Truncate(time.Millisecond)
	rows, now, err := f.table.Read(f.ctx)
	f.ok("read the schedules", err)
	if len(rows) > 0 || now.Before(before) || now.After(f.now()) {
		f.tb.Errorf("read %v at %v, want no row and a time after %v", rows, now, before)
	}
}

func (f *scheduleFixture[Tx]) testDeclare() {
	want := nightly("cleanup")
	f.declare(after(want, 1))
	f.has(want) // without the last run
	f.enqueueRuns(runOn(want, 2, "run"))
	want = after(want, 2)

	for _, step := range []struct {
		cron, zone     string
		given, reached int
	}{
		{"0 3 * * *", "UTC", 9, 2},
		{"0 9 * * *", "UTC", 4, 4},
		{"0 9 * * *", "Europe/Berlin", 5, 5},
		{"0 3 * * *", "UTC", 3, 5},
	} {
		want.Times, want.Route = schedules.Times{Cron: step.cron, TimeZone: step.zone}, want.Route+"+"
		want.Reached = day(step.reached)
		f.declare(schedules.Row{Topic: want.Topic, ID: uuid.New(), Times: want.Times, Route: want.Route, Reached: day(step.given)})
		f.has(want)
	}
}

func (f *scheduleFixture[Tx]) testWithdraw() {
	a, b, c := nightly("a"), nightly("b"), nightly("c")
	b.Route = "ROUTE"
	f.declare(a, b, c)
	f.ok("withdraw", f.table.Withdraw(f.ctx, []string{"a", "b", "unknown"}, []string{"other", "route"}))
	withdrawn := a
	withdrawn.Route = ""
	f.has(withdrawn, b, c)
	a.Reached = day(2) // a schedule that returns may skip times
	f.declare(a)
	f.has(a, b, c)
}

// Relays with different zone data have read the row together, and each has its own moment for the same time.
func (f *scheduleFixture[Tx]) testFollows() {
	row := nightly("cleanup")
	f.declare(row)
	early, late := runOn(row, 2, "early"), runOn(row, 2, "late")
	early.Local, late.Local, late.At = "2020-01-02T03:00:00Z[UTC]", "2020-01-02T03:00:00-01:00[UTC]", late.At.Add(time.Hour)
	f.enqueueRuns(early)
	f.enqueueRuns(late)
	row = after(row, 2)
	row.LastLocal = early.Local
	f.has(row)
	f.enqueueRuns(runOn(row, 3, "next"))
	row.LastLocal = ""
	f.has(after(row, 3))
	lease := f.acquire()
	f.expect(lease, "early", "next")
	f.quiet(lease)
}

func (f *scheduleFixture[Tx]) testEnqueue() {
	a, b := nightly("a"), nightly("b")
	f.declare(a, b)
	f.enqueueRuns(runOn(a, 3, "third"), runOn(b, 1, "reached"), runOn(nightly("c"), 3, "without a row"))
	f.has(after(a, 3), b)
	f.enqueueRuns(runOn(a, 3, "again"))
	f.enqueueRuns(runOn(a, 2, "earlier"), runOn(b, 2, "second"))
	f.has(after(a, 3), after(b, 2))
	lease := f.acquire()
	f.expect(lease, "third", "second")
	f.quiet(lease)
}

// Each relay proposes its own IDs for the rows, and must end up with the same runs.
func (f *scheduleFixture[Tx]) testConcurrentRelays() {
	tables := []schedules.Table{f.table, f.second().Schedules()}
	errs := make([]error, 6)
	var relays sync.WaitGroup
	for i := range errs {
		relays.Go(func() { errs[i] = actAsRelay(f.ctx, tables[i%len(tables)]) })
	}
	relays.Wait()
	for _, err := range errs {
		f.ok("declare and enqueue", err)
	}
	rows, _, err := f.table.Read(f.ctx)
	f.ok("read the schedules", err)
	lease := f.acquire()
	for i, d := range f.expect(lease, "a", "b") {
		f.isRun(d, runOn(rows[i], 2, rows[i].Topic))
	}
	f.quiet(lease)
}

func actAsRelay(ctx context.Context, table schedules.Table) error {
	if err := table.Declare(ctx, []schedules.Row{nightly("a"), nightly("b")}); err != nil {
		return err
	}
	rows, _, err := table.Read(ctx)
	if err != nil {
		return err
	}
	return table.Enqueue(ctx, []schedules.Run{runOn(rows[0], 2, "a"), runOn(rows[1], 2, "b")})
}

func (f *scheduleFixture[Tx]) testTopics() {
	const shards = 4
	var rows []schedules.Row
	for _, topic := range []string{"NULL", "Report", "a'b\"c\\d%s?$1", "report", "report ", "reports", "réport", "{a,b}", "日報😀"} {
		rows = append(rows, nightly(topic))
	}
	f.declare(rows...)
	f.has(rows...)
	want := map[string]schedules.Run{}
	for i, row := range rows {
		want[row.Topic] = runOn(row, 2, row.Topic)
		f.enqueueRuns(want[row.Topic])
		rows[i] = after(row, 2)
		f.has(rows...)
	}
	for shard, deliveries := range f.drain(shards, len(rows)) {
		for _, d := range deliveries {
			f.isRun(d, want[d.Message.Topic])
			if stored.Shard(d.Message.Key, shards) != shard {
				f.tb.Errorf("the run of %q is in shard %d", d.Message.Topic, shard)
			}
		}
	}
}

func (f *scheduleFixture[Tx]) testOpenTransaction() {
	if !f.h.ConcurrentWriters {
		return // every write waits for the open transaction
	}
	row := nightly("orders")
	tx := f.begin()
	defer f.rollback(tx)
	if _, locks := f.h.Inserter.(outbox.KeyLocker[Tx]); locks {
		f.ok("lock the key", f.writer.LockKeys(f.ctx, tx, row.Topic))
	}
	f.enqueueIn(tx, message(row.Topic, "run"))
	f.ok("schedule", f.writer.Schedule(f.ctx, tx, timerNamedLike(row)))
	f.declare(row)
	f.enqueueRuns(runOn(row, 2, "run"))
	f.isRun(f.expect(f.acquire(), "run")[0], runOn(row, 2, "run"))
}

// timerNamedLike returns a due timer with the topic, key and type of the row's runs.
func timerNamedLike(row schedules.Row) outbox.Timer {
	timer := outbox.Timer{Message: outbox.Message{Topic: row.Topic, Key: row.Topic, Type: "run", Payload: []byte(`"timer"`)}}
	timer.NotBefore = day(1)
	return timer
}

func (f *scheduleFixture[Tx]) testTimer() {
	row := nightly("cleanup")
	tx := f.begin()
	f.ok("schedule", f.writer.Schedule(f.ctx, tx, timerNamedLike(row)))
	f.commit(tx)
	f.declare(row)
	f.enqueueRuns(runOn(row, 2, "run"))
	lease := f.acquire()
	f.isRun(f.expect(lease, "run")[0], runOn(row, 2, "run"))
	_, err := f.h.Store.Timers().Fire(f.ctx)
	f.ok("fire the timers", err)
	if m := f.expect(lease, "run")[0].Message; string(m.Payload) != `"timer"` || schedules.IsRun(&m) {
		f.tb.Errorf("the timer came as %+v", m)
	}
}
