package simulation

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
)

// cronRun is a run that a relay has asked the store to enqueue. Its message joins the history if the store does so.
type cronRun struct {
	topic   string
	at      time.Duration
	message *message
	by      *lifetime
	readAt  time.Duration // when that relay had last asked for the store's time
	won     bool          // the store has enqueued it for this request
	lost    bool          // a failover has lost the request's commit
}

// declaration is a commit that has created a schedule's row, or changed its expression.
type declaration struct {
	topic string
	at    time.Duration
	by    *lifetime // nil: a relay from before the plan
	isNew bool
	owed  time.Duration // the first time of the replaced expression that had no run
}

// comeback is a commit that has declared a withdrawn schedule again.
type comeback struct {
	topic string
	at    time.Duration
	by    *lifetime
}

// scheduleTable is the store's table of schedules, with the faults of the process's connection.
type scheduleTable struct {
	p     *process
	inner schedules.Table
}

func (s *store) Schedules() schedules.Table { return scheduleTable{s.p, s.inner.Schedules()} }

func (t scheduleTable) Read(ctx context.Context) (rows []schedules.Row, now time.Time, err error) {
	p, asked := t.p, t.p.w.now()
	rows, err = query(ctx, p, "ReadSchedules", func() (rows []schedules.Row, err error) {
		rows, now, err = t.inner.Read(ctx)
		return rows, err
	})
	if err != nil {
		return nil, time.Time{}, err
	}
	p.w.locked(func() {
		p.readSchedulesAt = asked
		for _, row := range rows {
			if !row.LastRun.IsZero() {
				p.toldOfRuns = append(p.toldOfRuns, toldOfRun{row.Topic, row.LastRun.Sub(p.w.epoch), p.w.now()})
			}
		}
	})
	return rows, now, nil
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	return exec(ctx, t.p, "Withdraw", func() error { return t.inner.Withdraw(ctx, topics, routes) })
}

func (t scheduleTable) Declare(ctx context.Context, rows []schedules.Row) error {
	w := t.p.w
	declare := func(ctx context.Context) error { return t.inner.Declare(ctx, rows) }
	return exec(ctx, t.p, "Declare", func() error {
		return t.change(ctx, declare, func(before, after schedules.Row) {
			if before.Topic != "" && before.Route == "" && after.Route != "" {
				w.comebacks = append(w.comebacks, comeback{after.Topic, w.now(), t.p.lifetime})
			}
			if before.Times != after.Times {
				w.declarations = append(w.declarations, declaration{after.Topic, w.now(), t.p.lifetime, before.Topic == "", w.firstOwed(before)})
				w.logf("%s declares %q for %s", t.p.name, after.Cron, after.Topic)
			}
		})
	})
}

// firstOwed returns the first time that a row has not reached. Its expression begins with a list of minutes.
func (w *world) firstOwed(row schedules.Row) time.Duration {
	minutes, _, _ := strings.Cut(row.Cron, " ")
	for i := range time.Duration(60) {
		at := row.Reached.UTC().Truncate(time.Minute).Add((i + 1) * time.Minute)
		if slices.Contains(strings.Split(minutes, ","), strconv.Itoa(at.Minute())) {
			return at.Sub(w.epoch)
		}
	}
	return forever
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	w := t.p.w
	enqueue := func(ctx context.Context) error { return t.inner.Enqueue(ctx, runs) }
	return exec(ctx, t.p, "EnqueueRuns", func() error {
		began := w.now()
		asked, isLost := t.p.noteRuns(runs)
		if isLost {
			time.Sleep(time.Microsecond) // the checker tells the two servers apart by the time
			w.logf("a failover loses the runs of %s", t.p.name)
			failover{}.run(w)
			return nil
		}
		return t.change(ctx, enqueue, func(before, after schedules.Row) {
			i := slices.IndexFunc(runs, func(r schedules.Run) bool { return r.Topic == after.Topic && r.At.Equal(after.LastRun) })
			if i < 0 || before.LastRun.Equal(after.LastRun) {
				return
			}
			m := asked[i].message
			if asked[i].won = true; !m.committed() {
				m.tx, w.messages = &transaction{span: span{began, w.now()}}, append(w.messages, m)
			}
			w.logf("%s enqueues %s, which was due at %v", t.p.name, m, asked[i].at)
		})
	})
}

// change runs one transaction at a time, so that the history knows what each has done. It calls compare for each row,
// with the world's mutex. The stores' own tests race the transactions.
func (t scheduleTable) change(ctx context.Context, commit func(context.Context) error, compare func(before, after schedules.Row)) (err error) {
	w := t.p.w
	ctx = context.WithoutCancel(ctx) // a cancelled transaction could commit after it has returned
	read := func() map[string]schedules.Row {
		all, _, err := t.inner.Read(ctx)
		w.ok("read the schedules", err)
		rows := map[string]schedules.Row{}
		for _, row := range all {
			rows[row.Topic] = row
		}
		return rows
	}
	w.firing.do(func() {
		before := read()
		err = commit(ctx)
		for topic, after := range read() {
			w.locked(func() { compare(before[topic], after) })
		}
	})
	return err
}

// noteRuns records a request before its commit, because a relay may receive the messages at once. It reports whether a
// failover is to lose that commit.
func (p *process) noteRuns(runs []schedules.Run) (asked []*cronRun, isLost bool) {
	w := p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	isLost, w.losesRuns = w.losesRuns, false
	for _, r := range runs {
		if w.byID[r.ID] == nil {
			w.byID[r.ID] = w.messageOf(r)
		}
		asked = append(asked, &cronRun{
			topic: r.Topic, at: r.At.Sub(w.epoch), message: w.byID[r.ID], by: p.lifetime, readAt: p.readSchedulesAt, lost: isLost,
		})
	}
	w.cronRuns = append(w.cronRuns, asked...)
	return asked, isLost
}

// messageOf returns the message that receivers expect for a run.
func (w *world) messageOf(r schedules.Run) *message {
	minute := int((r.At.Sub(w.epoch) - w.firstMinute()) / time.Minute)
	m := &message{
		id: r.ID, name: fmt.Sprint(runsLoad, ".", r.Topic, minute), topic: r.Topic, key: r.Topic, load: runsLoad, runAt: r.At,
		index: minuteOfHour(minute), takes: w.plan.Runs.Takes, tx: &transaction{span: span{forever, forever}},
		on: make([]delivery, len(w.plan.Routes)),
	}
	if answers := w.plan.Runs.Answers; len(answers) > 0 {
		m.firstAnswer = answers[m.index%len(answers)]
	}
	return m
}

// watchRun sees a run that a lease has received. It needs the world's mutex.
func (l *lease) watchRun(m *message, d *storage.Delivery) {
	if d.Message.Replay == 0 && !slices.Contains(m.seqs, d.Seq) {
		m.seqs = append(m.seqs, d.Seq)
	}
	if l.firstRuns[m.topic] == nil && d.State == outbox.StatePending && d.Place != storage.PlaceNone {
		l.firstRuns[m.topic] = m
	}
}

// noteSuperseded records an outcome that is about to let a run expire. It needs the world's mutex.
func (l *lease) noteSuperseded(m *message, o storage.Outcome) {
	if m.isRun() && o.State == outbox.StateExpired {
		m.on[l.route].superseded = true
	}
}

// hasBegun says why the store must regard a run as begun, or returns "". It needs the world's mutex.
func (l *lease) hasBegun(m *message, d *storage.Delivery) string {
	switch {
	case d.Attempts > 0:
		return "has used an attempt"
	case d.Message.Replay != 0:
		return "is a replay"
	case l.followsCrash && l.firstRuns[m.topic] == m:
		return "is the first run after a crash"
	}
	return ""
}
