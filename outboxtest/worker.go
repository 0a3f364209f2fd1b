package outboxtest

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Worker runs production handlers in the test's goroutine, on a simulated clock that the test advances.
// It follows their options for order, failure, retries, timeouts and batches. A handler gets each
// message until it is sent, is given up, has failed or has expired. Deliveries are recorded in the inbox, as by
// [Deliver].
type Worker struct {
	t       testing.TB
	from    store
	routes  []*workerRoute
	elapsed time.Duration // by which the clock has been moved
	timers  timerClock
	runs    scheduleClock
}

// Failure is a message that has used all its attempts, or got a permanent error.
type Failure struct {
	Handler  string
	Message  outbox.Message
	Attempts int
	Err      error // the error of the last attempt
}

// NewWorker returns a Worker for handlers, which are postrider.Handler or relay.Route values.
//
// For postrider.Handler values, db must be a pgx pool. A handler that consumes from a broker
// (Handler.From) receives the committed messages directly, and replaces a Publish handler with the same
// name. Any other Publish handler calls its publisher, so give it a fake one or leave it out.
// For routes, db is as for [Drain].
func NewWorker[Handler any](t testing.TB, db any, handlers ...Handler) *Worker {
	t.Helper()
	plan, err := planOf(db, handlers)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	w := Schema(plan.Schema).NewWorker(t, db, plan.Routes...)
	if w.runs, err = newScheduleClock(db, plan); err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	return w
}

// NewWorker is like the function [NewWorker], for routes in this schema. A postrider.Handler does not
// need it, because it carries its own schema.
func (s Schema) NewWorker(t testing.TB, db any, routes ...relay.Route) *Worker {
	t.Helper()
	from, readers := s.openRoutes(t, db, routes)
	w := &Worker{t: t, from: from}
	for i, route := range routes {
		w.routes = append(w.routes, newWorkerRoute(w, route, readers[i]))
	}
	return w
}

func planOf[Handler any](db any, handlers []Handler) (typed.Plan, error) {
	pool, isPgx := db.(pgstore.DB)
	_, isPool := db.(*pgxpool.Pool)
	var definitions []typed.Definition
	for _, handler := range handlers {
		definition, ok := typed.Open(handler)
		if route, isRoute := any(handler).(relay.Route); isRoute {
			definition, ok = typed.Definition{Kind: typed.Route, Route: route}, true
		}
		if !ok {
			return typed.Plan{}, notAHandler(handler)
		}
		lacksPgx := definition.Kind != typed.Route && !isPgx
		if lacksPgx || (definition.Kind.TakesSQL() && !isPool) {
			return typed.Plan{}, fmt.Errorf("handler %q needs a *pgxpool.Pool, and not a %T", definition.Name, db)
		}
		definitions = append(definitions, definition)
	}
	return typed.NewPlan(typed.Settings{DB: pool, NoBroker: true}, definitions)
}

func notAHandler(value any) error {
	advice := `make a handler with a method of its topic, such as Orders.Handle("billing", bill)`
	if reflect.ValueOf(value).Kind() == reflect.Slice {
		advice = "pass a slice of them with three dots"
	}
	return fmt.Errorf("%T is neither a postrider.Handler nor a relay.Route: %s", value, advice)
}

// Deliver runs the handlers until no message is due, also on the messages that they enqueue. Any error but
// a snooze fails the test. It returns the messages that were sent in this call, by the handler's name,
// without the event types that a handler ignores. An expired message goes to its give-up function, if it has one.
func (w *Worker) Deliver() map[string][]outbox.Message {
	w.t.Helper()
	r := report{sent: map[string][]outbox.Message{}}
	w.deliverDue(&r)
	return r.sent
}

// DeliverWithRetries is like Deliver, but an error uses an attempt, and the clock moves to the next retry
// until none is left. It returns the messages that have finally failed, without those that a give-up function
// has ended. An unavailable handler still fails the test, because its messages would wait forever. So does a type
// without a function. The time between the attempts fires no schedule.
func (w *Worker) DeliverWithRetries() []Failure {
	w.t.Helper()
	r := report{sent: map[string][]outbox.Message{}, retries: true}
	for {
		w.deliverDue(&r)
		wait, found := w.nextRetry()
		if !found {
			return r.failures
		}
		w.moveClock(wait) // without new runs, because those of a job that always fails would never end
	}
}

// Advance moves the simulated clock forward by d, for all messages and timers that are already
// committed. Timers fire, delayed and snoozed messages become due for the next Deliver, and messages
// past their deadline expire. The delay of a message or timer that is written later starts when it is
// written. Advance runs no handler, and does not change time.Now or the database's clock.
//
// Each handler's schedule gets a run for the newest of its times that the clock passes, as after a relay's absence. To
// get each run, call Advance and Deliver in turns. The clock starts at the real time of NewWorker.
func (w *Worker) Advance(d time.Duration) {
	w.t.Helper()
	if d < 0 {
		w.t.Fatalf("outboxtest: the clock cannot go back by %v", -d)
	}
	w.moveClock(d)
	if err := w.runs.fire(w.t.Context(), w.elapsed-d, w.elapsed); err != nil {
		w.t.Fatalf("outboxtest: enqueue the runs of schedules: %v", err)
	}
}

func (w *Worker) moveClock(d time.Duration) {
	w.t.Helper()
	w.timers.fire(w.t, w.from)
	for _, route := range w.routes {
		route.load()
	}
	w.elapsed += d
	w.timers.elapsed = w.elapsed
	w.timers.fire(w.t, w.from)
}

// report collects the results of one call of Deliver or DeliverWithRetries.
type report struct {
	retries  bool // an error does not fail the test
	sent     map[string][]outbox.Message
	failures []Failure
}

func (w *Worker) deliverDue(r *report) {
	w.t.Helper()
	for range mostRounds {
		w.timers.fire(w.t, w.from)
		idle := true
		for _, route := range w.routes {
			if route.deliverDue(r) {
				idle = false
			}
		}
		if idle {
			return
		}
	}
	w.t.Fatalf("outboxtest: new messages still come after %d rounds: do the handlers answer each other's messages?", mostRounds)
}

// nextRetry returns the time until the first retry.
func (w *Worker) nextRetry() (wait time.Duration, found bool) {
	for _, route := range w.routes {
		for _, p := range route.known {
			left := p.due - w.elapsed
			if p.state != retrying || left <= 0 {
				continue
			}
			if !found || left < wait {
				wait, found = left, true
			}
		}
	}
	return wait, found
}
