package cli

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/relay"
)

// heldOutbox has blocked keys on one shard. A relay runs whenever the test asks.
type heldOutbox struct {
	idleOutbox
	operator admin.Store
	store    relay.Store
	routes   []string
	total    int
	sent     atomic.Int64
}

// newHeldOutbox has more blocked messages than one transaction takes. The first message was scheduled,
// and waits behind the last one. Key a fails at an earlier message on route "one" than on route "two".
func newHeldOutbox(t *testing.T, url string, blocked int, routes ...string) *heldOutbox {
	o, ctx := &heldOutbox{idleOutbox: newIdleOutbox(t, url, 1), routes: routes}, t.Context()
	msgs := slices.Concat(
		[]outbox.Message{{Topic: "h", Key: "s", NotBefore: future}, {Topic: "h", Key: "a", Type: "one"}},
		slices.Repeat([]outbox.Message{{Topic: "h", Key: "a"}}, blocked),
		[]outbox.Message{{Topic: "h", Key: "a", Type: "two"}, {Topic: "h", Key: "a"}, {Topic: "h", Key: "s", Type: "all"}})
	if len(routes) > 2 { // the second and the third each wait on one route, and fail on another
		first := []outbox.Message{{Topic: "one.one", Key: "c", Type: "one"}, {Topic: "one.two", Key: "c", Type: "two"}}
		msgs = slices.Insert(msgs, 1, first...)
		msgs = append(msgs, outbox.Message{Topic: "two.three", Key: "c", Type: "three"})
	}
	o.total = len(msgs)
	c, err := config.Load(config.Input{Database: true, Flags: map[string]string{"database": url, "source": "poll"}})
	o.check(err)
	db, err := databases.Open(ctx, c, database.Opening{})
	o.check(err)
	t.Cleanup(func() { _ = db.Close() })
	o.check(db.Enqueue(ctx, func(use func([]outbox.Message) error) error { return use(msgs) }))
	o.store, err = db.Store(ctx, slog.New(slog.DiscardHandler))
	o.check(err)
	o.operator, err = db.Admin(ctx, true)
	o.check(err)
	o.runRelay()
	for _, route := range routes { // the scheduled message becomes due
		_, err = o.operator.Change(ctx, admin.Operation{Action: admin.Retry, Route: route, Seqs: []int64{1}}, &admin.Entry{By: "test", Action: "retry"})
		o.check(err)
	}
	o.runRelay()
	o.run(0, "list 0/1 --route one", "blocked")
	o.sent.Store(0)
	return o
}

// heldRoute rejects the messages whose type is its name, or "all".
type heldRoute struct {
	name string
	sent *atomic.Int64
}

func (r heldRoute) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if m.Type == r.name || m.Type == "all" {
			results[i].Err = outbox.Permanent(errors.New("rejected"))
		} else {
			r.sent.Add(1)
		}
	}
	return results
}

// runRelay sends all that can be sent.
func (o *heldOutbox) runRelay() {
	c := relay.Config{Store: o.store, Logger: slog.New(slog.DiscardHandler)}
	for _, name := range o.routes {
		topics := []string{"h", name + ".*", "*." + name}
		c.Routes = append(c.Routes, relay.Route{Name: name, Topics: topics, OnFailure: relay.Hold, Publisher: heldRoute{name, &o.sent}})
	}
	r, err := relay.New(c)
	o.check(err)
	_, err = r.RunOnce(o.Context())
	o.check(err)
}

// expectAllDiscarded also checks that the audit entry lists its messages in order, across pages.
func (o *heldOutbox) expectAllDiscarded(entry, count int64) {
	o.Helper()
	if n := o.sent.Load(); n > 0 {
		o.Fatalf("%d of the selected messages were sent", n)
	}
	if n := len(o.json("list --route one --state discarded --limit 10000").Messages); n != o.total {
		o.Errorf("%d of %d messages are discarded", n, o.total)
	}
	var seqs []int64
	for after := (admin.Ref{}); ; {
		refs, err := o.operator.Changed(o.Context(), entry, after, 300)
		if o.check(err); len(refs) == 0 {
			break
		}
		for _, after = range refs {
			seqs = append(seqs, after.Seq)
		}
	}
	if int64(len(seqs)) != count || !slices.IsSorted(seqs) {
		o.Errorf("the audit lists %d of %d messages: %v", len(seqs), count, seqs)
	}
}

func TestDiscardFreesNoMessageThatItSelects(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newHeldOutbox(t, db, admin.MaxOperation, "one")
		var result admin.Result
		for _, interruption := range []error{errors.New("stopped"), nil} {
			var reported []int64
			var err error
			result, err = admin.New(o.operator).Act(t.Context(), admin.Request{
				Action: admin.Discard, By: "test",
				Filter: admin.Filter{Route: "one", States: []outbox.State{outbox.StateFailed, outbox.StateBlocked}},
				Each:   func(m admin.Touched) { reported = append(reported, m.Seq) },
				Progress: func(admin.Result) error {
					o.runRelay()
					return interruption
				},
			})
			if !errors.Is(err, interruption) || result.Changed != int64(len(reported)) || !slices.IsSorted(reported) {
				t.Fatalf("changed %d with the error %v, and reported %v", result.Changed, err, reported)
			}
		}
		o.expectAllDiscarded(result.AuditID, result.Changed)
	})
}

// Each named message has its own transaction.
func TestDiscardByReferenceFreesNoMessageThatItNames(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newHeldOutbox(t, db, 0, "one")
		request := admin.Request{Action: admin.Discard, By: "test", Progress: func(admin.Result) error {
			o.runRelay()
			return nil
		}}
		for i := range int64(o.total) {
			request.Filter.Places = append(request.Filter.Places, admin.Place{Seq: i + 1})
		}
		result, err := admin.New(o.operator).Act(t.Context(), request)
		o.check(err)
		o.expectAllDiscarded(result.AuditID, result.Changed)
	})
}

// eraseAll runs a relay after each transaction.
func (o *heldOutbox) eraseAll() (entry, count int64) {
	ctx := o.Context()
	layout, err := o.operator.Layout(ctx)
	o.check(err)
	plan, err := erasure.NewPlan(ctx, o.operator.(contract.Erasable[erasure.Store]).Eraser(), erasure.Selection{}, 1)
	o.check(err)
	_, err = plan.Narrow(ctx, o.operator, &layout, &admin.Filter{})
	o.check(err)
	audited, err := plan.Run(ctx, erasure.Options{By: "test", Progress: func(string, ...any) { o.runRelay() }})
	o.check(err)
	return audited.ID, audited.Count
}

func TestEraseFreesNoMessageThatItSelects(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newHeldOutbox(t, db, 500, "one", "two")
		o.expectAllDiscarded(o.eraseAll())
	})
}

func TestEraseFreesNoMessageAlongAChainOfRoutes(t *testing.T) {
	testsize.Slow(t)
	o := newHeldOutbox(t, "sqlite:"+filepath.Join(t.TempDir(), "outbox.db"), 500, "one", "two", "three")
	o.eraseAll()
	if n := o.sent.Load(); n > 0 {
		t.Errorf("%d of the selected messages were sent", n)
	}
}
