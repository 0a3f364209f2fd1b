package simulation

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
)

var errNoConnection = &storage.UnreachableError{Err: errors.New("simulated loss of the connection")}

// statement names a kind of request to the store.
type statement string

// These statements run only while a relay starts or stops.
var startAndStop = []statement{"Shards", "Before", "Acquire", "Passed", "ListParked", "Subscribe", "Close", "Leave"}

// These statements run only for calls that are left behind. ParkCalls is the HandBack that leaves them.
var ofLeftCalls = []statement{"ParkCalls", "RenewCalls", "EndCalls"}

// These statements concern schedules.
var ofSchedules = []statement{"ReadSchedules", "Declare", "Withdraw", "EnqueueRuns"}

// statements are the others that plans interrupt. Renew is a Settle without outcomes.
var statements = append([]statement{
	"Receive", "Reload", "Settle", "Renew", "Recall", "Discarded", "KeepReceipts", "Look", "Report", "Cursors", "Fire",
}, startAndStop...)

// query makes a request to the database. A fault can strike before it, or before its response.
func query[T any](ctx context.Context, p *process, kind statement, call func() (T, error)) (result T, err error) {
	if err := p.travel(ctx, kind, false); err != nil {
		return result, err
	}
	response, err := call()
	if err != nil && p.connected() {
		return response, err
	}
	if err := p.travel(ctx, kind, true); err != nil {
		return result, err
	}
	return response, err
}

func exec(ctx context.Context, p *process, kind statement, call func() error) error {
	_, err := query(ctx, p, kind, func() (struct{}, error) { return struct{}{}, call() })
	return err
}

// travel is the way of a request or of its response. A caller that gives up meanwhile never learns the result.
func (p *process) travel(ctx context.Context, kind statement, committed bool) error {
	if !p.connected() {
		return errNoConnection
	}
	w := p.w
	takes := rand.N(w.scale(w.plan.Latency) + 1)
	switch w.takeInterruption(kind, committed) {
	case cut:
		w.locked(p.cut)
		return errNoConnection
	case sigkill:
		w.crash(p)
	case sigterm:
		w.terminate(p)
		takes += time.Millisecond
	case revocation:
		w.spawn(func() { act{Action: admin.Discard, Percent: 30}.run(w) })
		takes += time.Millisecond
	}
	if takes > 0 && !backoff.Pause(ctx, takes) {
		return ctx.Err()
	}
	if !p.connected() {
		return errNoConnection
	}
	return nil
}

// interruption is what happens to a relay in the middle of a statement.
type interruption string

const (
	cut     interruption = "cut" // the connection breaks
	sigterm interruption = "SIGTERM"
	sigkill interruption = "SIGKILL"

	revocation interruption = "discard" // on the first route; random plans do not use it
)

var interruptions = []interruption{cut, sigterm, sigkill}

// interrupt strikes the next statement of a kind, in any relay.
type interrupt struct {
	Statement statement
	By        interruption
	Committed bool // it strikes after the store has done the work
}

// interruptWithin is how long an interrupt waits for its statement.
const interruptWithin = 15 * time.Second

func (i interrupt) run(w *world) {
	w.locked(func() { w.interrupts = append(w.interrupts, &i) })
	if slices.Contains(startAndStop, i.Statement) {
		restart{}.run(w)
	}
	w.sleep(interruptWithin)
	w.locked(func() {
		w.interrupts = slices.DeleteFunc(w.interrupts, func(other *interrupt) bool { return other == &i })
	})
}

// takeInterruption returns what strikes a statement now, or "".
func (w *world) takeInterruption(kind statement, committed bool) interruption {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n, i := range w.interrupts {
		if i.Statement == kind && i.Committed == committed {
			w.interrupts = slices.Delete(w.interrupts, n, n+1)
			w.struck = append(w.struck, *i)
			w.logf("strikes: %s", literal(*i))
			return i.By
		}
	}
	return ""
}
