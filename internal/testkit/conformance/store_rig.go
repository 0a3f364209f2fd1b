package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

const (
	// patience limits every wait for something that must happen. It is not a promise of speed.
	patience = 2 * time.Minute
	// silence is how long a test waits for something that must not happen.
	silence = 60 * time.Millisecond
	// longTTL is the duration of a lease that must not expire during a test.
	longTTL = 5 * time.Minute
)

// storeRig runs tests on one new store. Its methods end the test on an error.
type storeRig[Tx any] struct {
	t      *testing.T
	tb     rapid.TB // t, or the current run of a property
	ctx    context.Context
	h      Harness[Tx]
	writer *outbox.Writer[Tx]
}

func newStoreRig[Tx any](t *testing.T, factory Factory[Tx], shards int) *storeRig[Tx] {
	t.Helper()
	h := factory(t, shards)
	return &storeRig[Tx]{t: t, tb: t, ctx: t.Context(), h: h, writer: outbox.NewWriter(h.Inserter)}
}

// in returns a rig for one run of a property.
func (r *storeRig[Tx]) in(tb rapid.TB) *storeRig[Tx] {
	inner := *r
	inner.tb = tb
	return &inner
}

// ok ends the test if err is not nil.
func (r *storeRig[Tx]) ok(what string, err error) {
	r.tb.Helper()
	if err != nil {
		r.tb.Fatalf("%s: %v", what, err)
	}
}

// second returns the store as another process sees it.
func (r *storeRig[Tx]) second() storage.Store {
	if r.h.Second == nil {
		return r.h.Store
	}
	return r.h.Second(r.t)
}

// now returns the time of the store's clock.
func (r *storeRig[Tx]) now() time.Time {
	r.tb.Helper()
	now, err := r.h.Now(r.ctx)
	r.ok("ask for the time", err)
	return now
}

// message returns a message. Tests recognize it by its Type.
func message(key, name string) outbox.Message {
	return outbox.Message{Topic: "orders", Key: key, Type: name, Payload: []byte("payload of " + name)}
}

// messages returns one message for each name, all with the same key.
func messages(key string, names ...string) []outbox.Message {
	var out []outbox.Message
	for _, name := range names {
		out = append(out, message(key, name))
	}
	return out
}

// numbered returns the names m1 to mn.
func numbered(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("m%d", i+1)
	}
	return names
}

func (r *storeRig[Tx]) begin() Tx {
	r.tb.Helper()
	tx, err := r.h.Begin(r.ctx)
	r.ok("begin", err)
	return tx
}

func (r *storeRig[Tx]) commit(tx Tx) {
	r.tb.Helper()
	r.ok("commit", r.h.Commit(r.ctx, tx))
}

func (r *storeRig[Tx]) rollback(tx Tx) {
	r.tb.Helper()
	r.ok("roll back", r.h.Rollback(r.ctx, tx))
}

func (r *storeRig[Tx]) enqueueIn(tx Tx, msgs ...outbox.Message) {
	r.tb.Helper()
	r.ok("enqueue", r.writer.Enqueue(r.ctx, tx, msgs...))
}

// enqueue enqueues the messages in one transaction and commits it.
func (r *storeRig[Tx]) enqueue(msgs ...outbox.Message) {
	r.tb.Helper()
	tx := r.begin()
	r.enqueueIn(tx, msgs...)
	r.commit(tx)
}

// claim returns a complete claim for shard 0.
func claim(edit ...func(*storage.Claim)) storage.Claim {
	c := storage.Claim{Route: "route", Owner: "one", TTL: longTTL, Topics: []string{"**"}, Start: relay.StartBeginning}
	for _, e := range edit {
		e(&c)
	}
	return c
}

func owner(name string) func(*storage.Claim)   { return func(c *storage.Claim) { c.Owner = name } }
func route(name string) func(*storage.Claim)   { return func(c *storage.Claim) { c.Route = name } }
func shard(n int) func(*storage.Claim)         { return func(c *storage.Claim) { c.Shard = n } }
func ttl(d time.Duration) func(*storage.Claim) { return func(c *storage.Claim) { c.TTL = d } }
func topics(patterns ...string) func(*storage.Claim) {
	return func(c *storage.Claim) { c.Topics = patterns }
}
func start(s relay.Start) func(*storage.Claim) { return func(c *storage.Claim) { c.Start = s } }
func hold(on bool) func(*storage.Claim)        { return func(c *storage.Claim) { c.Hold = on } }
func remembers(d time.Duration) func(*storage.Claim) {
	return func(c *storage.Claim) { c.InboxRetention = d }
}

// acquire acquires a lease. The end of the test closes it.
func (r *storeRig[Tx]) acquire(edit ...func(*storage.Claim)) storage.Lease {
	r.tb.Helper()
	return r.acquireFrom(r.h.Store, edit...)
}

func (r *storeRig[Tx]) acquireFrom(store storage.Store, edit ...func(*storage.Claim)) storage.Lease {
	r.tb.Helper()
	lease, err := store.Acquire(r.ctx, claim(edit...))
	r.ok("acquire", err)
	r.t.Cleanup(func() { _ = lease.Close(context.WithoutCancel(r.ctx)) })
	return lease
}

func (r *storeRig[Tx]) close(lease storage.Lease) {
	r.tb.Helper()
	r.ok("close the lease", lease.Close(r.ctx))
}

// receive calls Receive once. The call must return a message.
func (r *storeRig[Tx]) receive(lease storage.Lease, max int) []storage.Delivery {
	r.tb.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	got, err := lease.Receive(ctx, max)
	r.ok("receive", err)
	if len(got) == 0 {
		r.tb.Fatalf("Receive returned nothing and no error")
	}
	if len(got) > max {
		r.tb.Fatalf("Receive returned %d deliveries, more than the %d asked for", len(got), max)
	}
	return got
}

// take receives until it has exactly n deliveries.
func (r *storeRig[Tx]) take(lease storage.Lease, n int) []storage.Delivery {
	r.tb.Helper()
	var got []storage.Delivery
	for len(got) < n {
		got = append(got, r.receive(lease, n-len(got))...)
	}
	return got
}

// expect receives deliveries with exactly these names, in this order.
func (r *storeRig[Tx]) expect(lease storage.Lease, want ...string) []storage.Delivery {
	r.tb.Helper()
	got := r.take(lease, len(want))
	if !slices.Equal(names(got), want) {
		r.tb.Fatalf("received %v, want %v", names(got), want)
	}
	return got
}

// quiet checks that the lease delivers nothing.
func (r *storeRig[Tx]) quiet(lease storage.Lease) {
	r.tb.Helper()
	r.quietFor(lease, silence)
}

func (r *storeRig[Tx]) quietFor(lease storage.Lease, wait time.Duration) {
	r.tb.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, wait)
	defer cancel()
	got, err := lease.Receive(ctx, 10)
	if len(got) > 0 {
		r.tb.Fatalf("received %v, want nothing", names(got))
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		r.tb.Fatalf("Receive ended with %v, want the context's end", err)
	}
}

func (r *storeRig[Tx]) settle(lease storage.Lease, outcomes ...storage.Outcome) {
	r.tb.Helper()
	r.ok("settle", lease.Settle(r.ctx, outcomes))
}

// operate performs an operator's request.
func (r *storeRig[Tx]) operate(op admin.Operation) []int64 {
	r.tb.Helper()
	do := r.h.Operate
	if do == nil {
		do = func(ctx context.Context, op admin.Operation) ([]int64, error) {
			return r.h.Admin.Change(ctx, op, &admin.Entry{By: "conformance", Action: string(op.Action), Route: op.Route})
		}
	}
	changed, err := do(r.ctx, op)
	r.ok("operate", err)
	return changed
}

// fenced checks that the store refuses to settle because the lease is lost.
func (r *storeRig[Tx]) fenced(lease storage.Lease, outcomes ...storage.Outcome) {
	r.tb.Helper()
	if err := lease.Settle(r.ctx, outcomes); !errors.Is(err, storage.ErrFenced) {
		r.tb.Fatalf("Settle on a lost lease: %v, want ErrFenced", err)
	}
}

// held checks that the store refuses the claim because another owner has the lease.
func (r *storeRig[Tx]) held(store storage.Store, edit ...func(*storage.Claim)) {
	r.tb.Helper()
	lease, err := store.Acquire(r.ctx, claim(edit...))
	if !errors.Is(err, storage.ErrHeld) {
		if lease != nil {
			_ = lease.Close(r.ctx)
		}
		r.tb.Fatalf("Acquire of a held lease: %v, want ErrHeld", err)
	}
}

// names returns the Types of the deliveries' messages.
func names(ds []storage.Delivery) []string {
	out := make([]string, len(ds))
	for i, d := range ds {
		out[i] = d.Message.Type
	}
	return out
}

func sent(ds ...storage.Delivery) []storage.Outcome {
	var out []storage.Outcome
	for _, d := range ds {
		out = append(out, storage.Outcome{Delivery: d, State: outbox.StateSent, Attempts: d.Attempts + 1, BrokerID: "b-" + d.Message.Type})
	}
	return out
}

func retrying(d storage.Delivery, after time.Duration) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StateRetrying, Attempts: d.Attempts + 1, RetryAfter: after, Error: "the broker refused it"}
}

func failed(d storage.Delivery) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StateFailed, Attempts: d.Attempts + 1, Error: "too large for the broker"}
}

// as settles messages without counting an attempt: as blocked, scheduled, expired or returned.
func as(state outbox.State, ds ...storage.Delivery) []storage.Outcome {
	var out []storage.Outcome
	for _, d := range ds {
		out = append(out, storage.Outcome{Delivery: d, State: state, Attempts: d.Attempts})
	}
	return out
}

// pending parks a message without counting an attempt.
func pending(d storage.Delivery, after time.Duration) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StatePending, Attempts: d.Attempts, RetryAfter: after, Error: "its destination is away"}
}

func blocked(ds ...storage.Delivery) []storage.Outcome  { return as(outbox.StateBlocked, ds...) }
func returned(ds ...storage.Delivery) []storage.Outcome { return as(outbox.StatePending, ds...) }
