package outboxtest_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
)

// A relay decides what happens in each scenario. The Worker, and drain in Node.js and Python, must do the same.
func TestVectors(t *testing.T) {
	var cases []vectors.Case
	for _, s := range scenarios {
		stated := s
		stated.options = cmp.Or(s.forRelay, s.options)
		want := play(t, stated, startRelay)
		for i, got := range play(t, s, startWorker) {
			if !slices.Equal(got.Calls, want[i].Calls) || !slices.Equal(got.Failed, want[i].Failed) {
				t.Errorf("%s, step %d: the Worker calls %q and fails %q, the relay %q and %q",
					s.name, i, got.Calls, got.Failed, want[i].Calls, want[i].Failed)
			}
		}
		cases = append(cases, vectors.Case{Name: s.name, Handler: s.options, Outcomes: s.outcomes, Steps: want})
	}
	vectors.Section(t, "helpers", cases)
}

// advancer lets time pass, delivers what is due, and returns the messages that have failed meanwhile.
type advancer func(time.Duration) (failed []string)

// writer commits the messages and timers of a step.
type writer func(step)

func startRelay(t *testing.T, route relay.Route) (writer, advancer) {
	store := memstore.New(memstore.Options{Shards: 1})
	const poll = 50 * time.Millisecond
	route.Retry.Jitter = -1
	r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, MaxPollInterval: poll, Logger: slog.New(slog.DiscardHandler)})
	check(t, err)
	ended := make(chan error)
	go func() { ended <- r.Run(t.Context()) }()
	t.Cleanup(func() { check(t, <-ended) })
	time.Sleep(time.Minute) // it takes its leases
	reported := map[string]bool{}
	return writerTo(t, store, memstore.Inbox{Store: store}), func(d time.Duration) (failed []string) {
		time.Sleep(cmp.Or(d, 2*poll)) // after a write, the relay needs a poll to find it
		synctest.Wait()
		for _, p := range store.Parked(route.Name) {
			if name := string(p.Message.Payload); p.State == outbox.StateFailed && !reported[name] {
				reported[name] = true
				failed = append(failed, name)
			}
		}
		return failed
	}
}

func startWorker(t *testing.T, route relay.Route) (writer, advancer) {
	db := openSQLite(t)
	for _, table := range []string{"postrider_log_0", "postrider_timer"} { // SQLite's clock is the real one, and ours stands still
		_, err := db.ExecContext(t.Context(), fmt.Sprintf(`CREATE TRIGGER %[1]s_fake_time AFTER INSERT ON %[1]s
			BEGIN UPDATE %[1]s SET created_at = %[2]d; END`, table, time.Now().UnixMicro()))
		check(t, err)
	}
	w := outboxtest.NewWorker(t, db, route)
	return writerTo(t, sqlitestore.SQL{}, sqlitestore.Inbox{DB: db}), func(d time.Duration) (failed []string) {
		w.Advance(d)
		for _, f := range w.DeliverDue() {
			failed = append(failed, string(f.Message.Payload))
		}
		return failed
	}
}

// play returns the scenario's steps with their results.
func play(t *testing.T, s scenario, start func(*testing.T, relay.Route) (writer, advancer)) (played []step) {
	synctest.Test(t, func(t *testing.T) {
		handler := &scriptedHandler{batchSize: s.options.BatchSize, givesUp: s.options.GiveUp, outcomes: maps.Clone(s.outcomes)}
		write, advance := start(t, s.options.route(handler))
		for _, step := range s.steps {
			write(step)
			step.Failed = advance(seconds(step.Advance))
			step.Calls = handler.takeCalls()
			played = append(played, step)
		}
	})
	return played
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func (o options) route(handler outbox.Publisher) relay.Route {
	route := relay.Route{Name: "steps", Topics: []string{"steps"}, Publisher: handler, Retry: relay.RetryPolicy{
		MaxAttempts: o.MaxAttempts, Initial: seconds(o.RetryInitial), Factor: o.RetryFactor, Max: seconds(o.RetryMax),
	}}
	if o.Order == "none" {
		route.Order = relay.OrderNone
	}
	route.OnFailure = relay.OnFailure(o.OnFailure)
	return route
}

func writerTo[Tx any](t *testing.T, inserter outbox.Inserter[Tx], store inbox.Store[Tx]) writer {
	ctx, events := t.Context(), outbox.NewWriter(inserter)
	return func(s step) {
		check(t, store.InTx(ctx, func(tx Tx) (err error) {
			for _, m := range s.Enqueue {
				check(t, events.Enqueue(ctx, tx, m.fromNow()))
			}
			for _, m := range s.Schedule {
				check(t, events.Schedule(ctx, tx, outbox.Timer{Message: m.fromNow(), Latest: after(m.Latest)}))
			}
			if s.Cancel != "" {
				_, err = events.Cancel(ctx, tx, "steps", s.Cancel, "")
			}
			return err
		}))
	}
}

func (m message) fromNow() outbox.Message {
	return outbox.Message{Topic: "steps", Key: strings.Trim(m.Name[:1], "_"), Payload: []byte(m.Name), NotBefore: after(m.NotBefore), Expires: after(m.Expires)}
}

// after returns the zero time for 0.
func after(n float64) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return time.Now().Add(seconds(n))
}

// scriptedHandler gives the outcomes of a scenario, and records its calls.
type scriptedHandler struct {
	batchSize int
	givesUp   bool
	mu        sync.Mutex
	outcomes  map[string][]string
	calls     []string
}

var errorOfOutcome = map[string]error{
	"error":     errors.New("refused"),
	"permanent": outbox.Permanent(errors.New("refused")),
	"snooze":    outbox.Snooze(20*time.Minute, nil),
}

func (h *scriptedHandler) Inbox() contract.Inbox {
	return contract.Inbox{Name: "steps", BatchSize: h.batchSize, GivesUp: func(contract.Event) bool { return h.givesUp }}
}

// CallLimits allows one call at a time, so that batches are full.
func (h *scriptedHandler) CallLimits(int) (calls int, timeout time.Duration) { return 1, 0 }

func (h *scriptedHandler) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	h.mu.Lock()
	defer h.mu.Unlock()
	var names, attempts []string
	for i, m := range msgs {
		attempt := contract.AttemptOf(ctx, i)
		text := fmt.Sprintf("%s #%d", m.Payload, attempt.Number)
		if attempt.Last {
			text += " last"
		}
		name := string(m.Payload)
		if attempt.Failure != nil {
			name = "give up " + name
			text += ", given up as " + string(attempt.Failure.State)
		}
		names = append(names, name)
		attempts = append(attempts, text)
	}
	call, outcome := strings.Join(names, " "), "ok"
	if left := h.outcomes[call]; len(left) > 0 {
		outcome, h.outcomes[call] = left[0], left[1:]
	}
	h.calls = append(h.calls, strings.Join(attempts, ", ")+": "+outcome)
	return slices.Repeat([]outbox.Result{{Err: errorOfOutcome[outcome]}}, len(msgs))
}

// takeCalls returns the new calls by key, because different keys have no order.
func (h *scriptedHandler) takeCalls() (calls []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	calls, h.calls = h.calls, nil
	slices.SortStableFunc(calls, func(a, b string) int { return cmp.Compare(a[0], b[0]) })
	return calls
}
