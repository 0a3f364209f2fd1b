package conformance

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// typeRecorder accepts all messages, and records their types.
type typeRecorder struct {
	mu    sync.Mutex
	types []string
}

func (p *typeRecorder) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range msgs {
		p.types = append(p.types, m.Type)
	}
	return make([]outbox.Result, len(msgs))
}

// relaySends runs a relay with one route until nothing is due, and checks the types of what it has sent.
func (r *storeRig[Tx]) relaySends(name string, patterns []string, want ...string) {
	r.tb.Helper()
	var to typeRecorder
	run, err := relay.New(relay.Config{Store: r.h.Store, Routes: []relay.Route{{Name: name, Topics: patterns, Publisher: &to}}})
	r.ok("create a relay", err)
	_, err = run.RunOnce(r.ctx)
	r.ok("run a relay", err)
	if !slices.Equal(to.types, want) {
		r.tb.Fatalf("route %s sends %q, want %q", name, to.types, want)
	}
}

// discardUnrouted leaves the route mail behind five messages of one key. No route takes the topic sms, and
// those of its messages that have the type "junk" are discarded.
func (r *storeRig[Tx]) discardUnrouted() {
	r.tb.Helper()
	r.relaySends("mail", []string{"orders"})
	junk := outbox.Message{Topic: "sms", Key: "k", Type: "junk", Payload: []byte("text")}
	later := junk
	later.NotBefore = r.now().Add(time.Hour)
	r.enqueue(junk, message("k", "order"), later, outbox.Message{Topic: "sms", Key: "k", Type: "kept"}, junk)
	r.tick() // an action selects only older messages
	changed, _ := r.act(admin.Request{Action: admin.Discard, Filter: admin.Filter{Type: "junk", States: []outbox.State{admin.NoRoute}}})
	if len(changed) != 3 {
		r.tb.Fatalf("discarded %q, want three messages", changed)
	}
}

// narrowAtOnce leaves a route only one topic, as if the grace period of its others had passed.
func (r *storeRig[Tx]) narrowAtOnce(name, topic string) {
	r.tb.Helper()
	narrow := coverage.Subscriber{Owner: "narrow", Topics: []string{topic}, Lease: time.Second}
	r.ok("change the topics", coverage.Update(r.ctx, r.h.Store.Coverage(), 0, []string{name}, func(c *coverage.Cursor, tail int64) {
		c.Subscribe(narrow, tail)
		c.Now += time.Hour.Microseconds()
		c.Subscribe(narrow, tail)
		c.Expire(tail)
	}))
}

// discardDebt leaves the route mail behind two messages of the topic sms, which it has lost. The route texts has
// sent the first, but lost the topic before the second. Both are discarded on mail.
func (r *storeRig[Tx]) discardDebt() {
	r.tb.Helper()
	r.relaySends("mail", []string{"orders", "sms"})
	r.enqueue(outbox.Message{Topic: "sms", Type: "moved"})
	r.relaySends("texts", []string{"sms"}, "moved")
	r.narrowAtOnce("texts", "fax")
	r.enqueue(outbox.Message{Topic: "sms", Type: "junk"})
	r.lists(admin.Filter{Route: "mail"}, "moved", "junk") // MySQL gives it its number now
	r.narrowAtOnce("mail", "orders")
	r.tick()
	changed, _ := r.act(admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "mail", States: []outbox.State{admin.NoRoute}}})
	if len(changed) != 2 {
		r.tb.Fatalf("discarded %q, want two messages", changed)
	}
}

// storeDiscardsAsV070 leaves only the fields that releases up to v0.7.0 have stored of a discard.
func (r *storeRig[Tx]) storeDiscardsAsV070() {
	r.tb.Helper()
	r.ok("rewrite the discards", r.h.Store.Coverage().Write(r.ctx, func(w coverage.Writer) error {
		row, err := w.Shard(r.ctx, 0)
		if err != nil {
			return err
		}
		var record struct {
			Removed   json.RawMessage `json:"removed,omitempty"`
			Discarded []struct {
				Topic   string       `json:"topic"`
				Numbers coverage.Set `json:"numbers"`
				At      int64        `json:"at"`
			} `json:"discarded"`
		}
		if err := json.Unmarshal([]byte(row.Stored), &record); err != nil {
			return err
		}
		stored, err := json.Marshal(record)
		if err != nil {
			return err
		}
		return w.SaveShard(r.ctx, 0, string(stored))
	}))
}

// laterRoutesSend adds several routes, one after the other, and removes some in between.
func (r *storeRig[Tx]) laterRoutesSend(want ...string) {
	r.tb.Helper()
	r.relaySends("first", []string{"**"}, want...)
	r.relaySends("second", []string{"**"}, want...)
	r.removeRoutes("first", "second")
	r.relaySends("third", []string{"**"}, want...)
}

func (r *storeRig[Tx]) removeRoutes(names ...string) {
	r.tb.Helper()
	for _, name := range names {
		_, err := r.admin().RemoveRoute(r.ctx, name, true, "anna", "")
		r.ok("remove a route", err)
	}
}

func adminUnroutedTests[Tx any]() []storeTest[Tx] {
	both := []string{"orders", "sms"}
	discarded := admin.Filter{States: []outbox.State{outbox.StateDiscarded}}
	return []storeTest[Tx]{
		{name: "a new route does not send them", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.relaySends("all", []string{"**"}, "order", "kept")
			r.standings("all junk discarded", "all order sent", "all junk discarded", "all kept sent", "all junk discarded", "mail order pending")
			r.lists(discarded, "junk", "junk", "junk")
			s := r.routeStatus("all")
			if n, _ := s.Count(outbox.StateDiscarded); n != 3 || s.Pending != 0 {
				r.tb.Errorf("status %+v", s)
			}
		}},
		{name: "a route that gains the topic does not send them", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.relaySends("mail", both, "order", "kept")
			r.lists(discarded, "junk", "junk", "junk")
		}},
		{name: "they are not pending before the route has read them", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.close(r.acquire(route("mail"), topics(both...)))
			r.standings("mail order pending", "mail kept pending")
			r.lists(admin.Filter{States: []outbox.State{outbox.StatePending}}, "order", "kept")
			r.lists(discarded, "junk", "junk", "junk")
			if s := r.routeStatus("mail"); s.Pending != 2 {
				r.tb.Errorf("status %+v", s)
			}
			r.relaySends("mail", both, "order", "kept")
		}},
		{name: "a retry sends them after all", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.relaySends("mail", both, "order", "kept")
			r.act(admin.Request{Action: admin.Retry, Filter: admin.Filter{Places: []admin.Place{{Seq: 1}}}})
			got := r.expect(r.acquire(route("mail"), topics(both...)), "junk")
			if d := got[0]; d.State != outbox.StatePending || string(d.Message.Payload) != "text" {
				r.tb.Errorf("after the retry: %+v", d)
			}
		}},
		{name: "no later route sends them", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.laterRoutesSend("order", "kept")
		}},
		{name: "no later route sends those of an earlier release", run: func(r *storeRig[Tx]) {
			r.discardUnrouted()
			r.storeDiscardsAsV070()
			r.laterRoutesSend("order", "kept")
		}},
		{name: "what another route took is discarded only where it was owed", run: func(r *storeRig[Tx]) {
			r.discardDebt()
			r.laterRoutesSend("moved")
			r.relaySends("mail", both)
		}},
		{name: "the same holds for a discard of an earlier release", run: func(r *storeRig[Tx]) {
			r.discardDebt()
			r.storeDiscardsAsV070()
			r.relaySends("mail", both)
			r.laterRoutesSend("moved")
		}},
		{name: "the same holds if both routes are removed", run: func(r *storeRig[Tx]) {
			r.discardDebt()
			r.removeRoutes("mail", "texts")
			r.storeDiscardsAsV070()
			r.laterRoutesSend("moved")
		}},
		{name: "a route that had the topic already sends them", run: func(r *storeRig[Tx]) {
			r.relaySends("behind", []string{"sms"})
			r.relaySends("mail", both)
			r.enqueue(outbox.Message{Topic: "sms", Type: "owed"})
			r.lists(admin.Filter{Route: "behind"}, "owed") // MySQL gives it its number now
			r.narrowAtOnce("mail", "orders")
			r.tick()
			changed, _ := r.act(admin.Request{Action: admin.Discard, Filter: admin.Filter{Topic: "sms", States: []outbox.State{admin.NoRoute}}})
			if len(changed) != 1 {
				r.tb.Fatalf("discarded %q, want one message", changed)
			}
			r.relaySends("behind", []string{"sms", "fax"}, "owed")
		}},
	}
}
