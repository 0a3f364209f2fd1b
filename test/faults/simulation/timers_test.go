package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// timer is what one call of Schedule has asked for. Its message joins the history when it fires.
type timer struct {
	message   *message
	due       time.Duration
	limit     time.Duration // the earliest Latest so far; forever: none
	arrival   int           // orders the calls of Schedule
	committed time.Duration
	locked    []span
	fate      fate
}

type fate string

const (
	timerWaits       fate = "waiting"
	timerFired       fate = "fired"
	timerCancelled   fate = "cancelled"
	timerReplaced    fate = "replaced"
	timerUncommitted fate = "not committed"
)

// timerLoad schedules, replaces and cancels timers. Their keys are those of the other loads.
type timerLoad struct {
	Name    string // unique in a plan
	Topics  []string
	Timers  int // names, each with one transaction after another
	Keys    int
	Actions int // for each name
	Over    time.Duration

	Delay    time.Duration // the longest; a tenth of the timers are due already
	Overdue  int           // percent of the timers, whose time was an hour ago
	Latest   time.Duration // from each action; 0: no limit
	Cancel   int           // percent of the actions
	Rollback int           // percent
	Open     time.Duration // a third of the transactions stay open this long
}

func (l timerLoad) run(w *world) {
	var names sync.WaitGroup
	defer names.Wait()
	for i := range l.Timers {
		names.Go(func() {
			random := w.random("timer", l.Name, i)
			name := timers.Name{Key: fmt.Sprint("k", i%max(l.Keys, 1)), Topic: pick(random, l.Topics...), Type: fmt.Sprint(l.Name, i)}
			var last *timer
			for n := range l.Actions {
				w.sleep(time.Duration(random.Int64N(int64(2*l.Over)/int64(l.Actions) + 1)))
				last = l.act(w, name, n, last, random)
			}
		})
	}
}

// act runs one transaction. It takes and returns the name's last committed timer, which may be nil.
//
// Firing pauses during each statement, so that the history knows whether a replaced timer had fired. It goes
// on while the transaction is open. The stores' own tests race the statements.
func (l timerLoad) act(w *world, name timers.Name, n int, last *timer, random *rand.Rand) *timer {
	cancels, rollback := random.IntN(100) < l.Cancel, random.IntN(100) < l.Rollback
	open := rarely(random, 3, l.Open)
	delay := time.Duration(random.Int64N(int64(l.Delay)+1)) - l.Delay/10
	if l.Overdue > 0 && random.IntN(100) < l.Overdue {
		delay -= time.Hour
	}
	var tx timerTx
	var waiting, next *timer
	begin := func() {
		w.locked(func() {
			if last != nil && last.fate == timerWaits {
				waiting = last
				waiting.locked = append(waiting.locked, span{w.now(), forever})
			}
		})
		var err error
		if tx, err = w.db.timers(); !w.ok("begin", err) {
			return
		}
		if cancels {
			w.cancelTimer(tx, name, waiting)
		} else {
			next = l.schedule(w, tx, name, fmt.Sprint(name.Type, ".", n), waiting, delay)
		}
	}
	end := func() {
		committed := tx.end != nil && w.ok("end a transaction", tx.end(rollback)) && !rollback
		w.logf("timer %s, action %d: cancels: %t, committed: %t", name.Type, n, cancels, committed)
		w.locked(func() {
			if waiting != nil {
				waiting.locked[len(waiting.locked)-1].to = w.now()
			}
			if committed {
				last = next
				succeed(waiting, next, w.now())
			}
		})
	}
	if open == 0 || w.db.singleWriter {
		w.firing.do(func() { begin(); end() })
		return last
	}
	w.firing.do(begin)
	w.sleep(open)
	w.firing.do(end)
	return last
}

// succeed records a commit. Without a next timer it is a cancellation.
func succeed(waiting, next *timer, now time.Duration) {
	ended := timerCancelled
	if next != nil {
		next.fate, next.committed, ended = timerWaits, now, timerReplaced
	}
	if waiting != nil {
		waiting.fate = ended
	}
}

func (l timerLoad) schedule(w *world, tx timerTx, name timers.Name, payload string, waiting *timer, delay time.Duration) *timer {
	m := &message{
		id: uuid.New(), name: payload, topic: name.Topic, key: name.Key, eventType: name.Type, load: l.Name,
		tx: &transaction{span: span{forever, forever}}, on: make([]delivery, len(w.plan.Routes)),
	}
	// In steps of 100 ms, some due times are equal, and no store rounds others to the same.
	now := w.now()
	at := func(d time.Duration) time.Duration { return (now + w.scale(d)).Truncate(100 * time.Millisecond) }
	t := &timer{message: m, limit: forever, fate: timerUncommitted}
	out := outbox.Timer{Message: outbox.Message{ID: m.id, Topic: m.topic, Key: m.key, Type: name.Type, Payload: []byte(payload), NotBefore: w.epoch.Add(at(delay))}}
	if l.Latest > 0 {
		t.limit = at(l.Latest)
		out.Latest = w.epoch.Add(t.limit)
	}
	if waiting != nil {
		t.limit = min(t.limit, waiting.limit)
	}
	t.due = min(at(delay), t.limit)
	w.locked(func() { t.arrival, w.timers, w.byID[m.id] = len(w.timers), append(w.timers, t), m })
	w.ok("schedule", tx.schedule(out))
	return t
}

func (w *world) cancelTimer(tx timerTx, name timers.Name, waiting *timer) {
	cancelled, err := tx.cancel(name)
	if w.ok("cancel", err) && cancelled != (waiting != nil) {
		w.locked(func() {
			w.errors = append(w.errors, violation{rule: ruleTimer, text: fmt.Sprintf("Cancel of %s returns %t at %v", name.Type, cancelled, w.now())})
		})
	}
}

// timerTx is an application's open transaction.
type timerTx struct {
	schedule func(outbox.Timer) error
	cancel   func(timers.Name) (bool, error)
	end      func(rollback bool) error
}

func timerWriter[Tx any](inserter outbox.Inserter[Tx], begin func() (Tx, error), commit, rollback func(Tx) error) func() (timerTx, error) {
	ctx, writer := context.Background(), outbox.NewWriter(inserter)
	return func() (timerTx, error) {
		tx, err := begin()
		if err != nil {
			return timerTx{}, err
		}
		return timerTx{
			schedule: func(t outbox.Timer) error { return writer.Schedule(ctx, tx, t) },
			cancel:   func(n timers.Name) (bool, error) { return writer.Cancel(ctx, tx, n.Topic, n.Key, n.Type) },
			end: func(undo bool) error {
				if undo {
					return rollback(tx)
				}
				return commit(tx)
			},
		}, nil
	}
}

// firer fires the store's timers, with the faults of the process's connection.
type firer struct {
	p     *process
	inner timers.Firer
}

func (s *store) Timers() timers.Firer { return firer{s.p, s.inner.Timers()} }

func (f firer) Fire(ctx context.Context) (timers.Pass, error) {
	w := f.p.w
	pass, err := query(ctx, f.p, "Fire", func() (pass timers.Pass, err error) {
		w.firing.do(func() {
			began := w.now()
			pass, err = f.inner.Fire(context.WithoutCancel(ctx)) // a cancelled pass could commit after it has returned
			if pass.Fired > 0 || err != nil {
				w.noteFired(f.p, began)
			}
		})
		if len(pass.Broken) > 0 {
			w.ok("fire", errors.New(pass.Broken[0].Error))
		}
		return pass, err
	})
	w.note("FireFailed", err != nil && ctx.Err() == nil)
	return pass, err
}

// noteFired records that the waiting timers which have left the table were enqueued, in the order of their due times.
func (w *world) noteFired(by *process, began time.Duration) {
	table := w.db.admin.TimerTable()
	stored, err := table.Scan(w.ctx, timers.Query{Limit: admin.MaxLimit})
	if !w.ok("list the timers", err) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	fired := slices.DeleteFunc(slices.Clone(w.timers), func(t *timer) bool {
		return t.fate != timerWaits || slices.ContainsFunc(stored, func(s timers.Timer) bool { return s.ID == t.message.id })
	})
	slices.SortFunc(fired, func(a, b *timer) int { return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.arrival, b.arrival)) })
	tx := &transaction{span: span{began, w.now()}}
	for i, t := range fired {
		t.fate, t.message.tx, t.message.index = timerFired, tx, i
		w.messages = append(w.messages, t.message)
		w.logf("%s fires %s, which was due at %v", by.name, t.message, t.due)
	}
}

// generateTimers sometimes returns a load of timers.
func generateTimers(r *rand.Rand, p plan) []step {
	if r.IntN(2) > 0 {
		return nil
	}
	return []step{{Do: timerLoad{
		Name: "timer", Topics: topics, Timers: pick(r, 3, 12), Keys: pick(r, 1, 3, 12), Actions: pick(r, 2, 6), Over: horizon,
		Delay: upTo(r, 15*time.Second), Overdue: pick(r, 30, 60), Latest: rarely(r, 2, upTo(r, 15*time.Second)),
		Cancel: pick(r, 10, 40), Rollback: pick(r, 0, 25), Open: rarely(r, 2, upTo(r, 5*time.Second)),
	}}}
}

var racingTimers = timerLoad{
	Name: "timer", Topics: onlyA, Timers: 12, Keys: 3, Actions: 8, Over: 20 * time.Second,
	Delay: 4 * time.Second, Latest: 5 * time.Second, Cancel: 30, Rollback: 25, Open: 2 * time.Second,
}

var timerPlans = []directed{
	{name: "timers-race-faults", plan: plan{Shards: 2, Relays: 2, Routes: plain, Steps: []step{
		{Do: racingTimers},
		{Do: load{Name: "m", Topics: onlyA, Count: 30, Keys: 3, Over: 20 * time.Second}},
		{3 * time.Second, kill{}},
		{6 * time.Second, partition{All: true, For: 2 * time.Second}},
	}}},
	{name: "timers-under-cron", on: onMemory, plan: plan{Routes: plain, Steps: []step{
		{Do: racingTimers},
		{time.Second, shutdown{For: 30 * time.Second, Runs: 4}},
	}}},
}
