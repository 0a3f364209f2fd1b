package conformance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/outbox"
)

func (r *storeRig[Tx]) status() admin.Status {
	r.tb.Helper()
	s, err := r.admin().Status(r.ctx, admin.StatusOptions{})
	r.ok("status", err)
	return s
}

func (r *storeRig[Tx]) routeStatus(name string) admin.RouteStatus {
	r.tb.Helper()
	s := r.status()
	i := slices.IndexFunc(s.Routes, func(r admin.RouteStatus) bool { return r.Name == name })
	if i < 0 {
		r.tb.Fatalf("the status has no route %q: %+v", name, s)
	}
	return s.Routes[i]
}

func adminStatusTests[Tx any]() []storeTest[Tx] {
	near := func(r *storeRig[Tx], what string, at time.Time) {
		r.tb.Helper()
		if d := r.now().Sub(at).Abs(); d > time.Minute {
			r.tb.Errorf("%s is %v, which is %v away from now", what, at, d)
		}
	}
	return []storeTest[Tx]{
		{name: "an empty store", run: func(r *storeRig[Tx]) {
			s := r.status()
			if len(s.Routes)+len(s.Unrouted)+len(s.Relays) > 0 || s.Shards != 1 || s.Routes == nil || s.Unrouted == nil || s.Relays == nil {
				r.tb.Errorf("status %+v", s)
			}
			near(r, "its time", s.At)
			if !s.Stored.Oldest.IsZero() {
				r.tb.Errorf("the oldest message is of %v", s.Stored.Oldest)
			}
			r.enqueue(messages("k", "a", "b")...)
			near(r, "the oldest message", r.status().Stored.Oldest)
		}},
		{name: "unrouted messages among many newer ones", run: func(r *storeRig[Tx]) {
			tables := r.h.Store.Coverage()
			r.enqueue(outbox.Message{Topic: "typo"}, message("", "first"), outbox.Message{Topic: "typo"})
			r.enqueue(messages("", numbered(20)...)...)
			lease := r.acquire(topics("orders"))
			r.settle(lease, sent(r.take(lease, 21)...)...)
			reports := func(want string) {
				r.tb.Helper()
				s, err := r.admin().Status(r.ctx, admin.StatusOptions{LookBack: 5})
				r.ok("status", err)
				if got := s.Findings(time.Hour); len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0].Text, want) {
					r.tb.Fatalf("findings %+v, want %q", got, want)
				}
			}
			reports("the search for unrouted messages is not finished")
			_, err := coverage.Survey(r.ctx, tables, 0)
			r.ok("survey", err)
			reports("topic typo. 2 messages")
			r.act(admin.Request{Action: admin.Discard, Filter: admin.Filter{Places: []admin.Place{{Seq: 3}}}})
			reports("topic typo. 1 message")
			r.act(admin.Request{Action: admin.Discard, Filter: admin.Filter{Topic: "typo", States: []outbox.State{admin.NoRoute}}})
			reports("")
		}},
		{name: "lag, counts and the last error", run: func(r *storeRig[Tx]) {
			r.enqueue(message("k", "1"), message("k", "2"), message("k", "3"), message("", "4"), message("", "5"), message("", "6"), message("", "7"))
			lease := r.acquire()
			if s := r.routeStatus("route"); s.Pending != 7 || len(s.Parked) > 0 || s.Orphaned || s.Shards[0].Owner != "one" {
				r.tb.Errorf("before anything was read: %+v", s)
			}
			got := r.take(lease, 6)
			r.settle(lease, retrying(got[0], time.Hour), blocked(got[1])[0], blocked(got[2])[0])
			time.Sleep(2 * time.Millisecond) // some clocks tick in milliseconds
			r.settle(lease, failed(got[3]), sent(got[4])[0])
			s := r.routeStatus("route")
			if s.Pending != 2 { // one is in flight, and one was not read
				r.tb.Errorf("pending: %+v", s)
			}
			near(r, "the oldest pending", s.OldestPending)
			near(r, "the oldest unread", s.OldestUnread)
			for state, want := range map[outbox.State]int64{"retrying": 1, "blocked": 2, "failed": 1, "expired": 0} {
				if n, atLeast := s.Count(state); n != want || atLeast {
					r.tb.Errorf("%s: %d (at least: %v), want %d", state, n, atLeast, want)
				}
			}
			near(r, "the oldest retrying", s.Parked[0].Oldest)
			if s.LastError != "too large for the broker" {
				r.tb.Errorf("last error %q", s.LastError)
			}
			near(r, "the last error's time", s.LastErrorAt)
			few, err := r.admin().Status(r.ctx, admin.StatusOptions{CountUpTo: 1})
			r.ok("status", err)
			if n, atLeast := few.Routes[0].Count("blocked"); n != 1 || !atLeast {
				r.tb.Errorf("counting up to one: %d, at least %v", n, atLeast)
			}
			last := r.take(lease, 1)
			r.settle(lease, sent(got[5])...)
			if s := r.routeStatus("route"); s.OldestPending.IsZero() || !s.OldestUnread.IsZero() {
				r.tb.Errorf("the last one is in flight: %+v", s)
			}
			r.settle(lease, sent(last...)...)
			r.close(lease)
			if s := r.routeStatus("route"); s.Pending != 0 || !s.OldestPending.IsZero() || !s.Orphaned || s.Shards[0].Owner != "" {
				r.tb.Errorf("at the end: %+v", s)
			}
		}},
		{name: "each finding has its own error and start", run: func(r *storeRig[Tx]) {
			reminder := message("", "reminder")
			reminder.NotBefore = r.now().Add(200 * time.Millisecond).Truncate(time.Millisecond)
			r.enqueue(reminder, message("", "b"), message("", "c"))
			for !r.now().After(reminder.NotBefore) {
				time.Sleep(10 * time.Millisecond)
			}
			lease := r.acquire()
			got := r.take(lease, 3)
			slices.SortFunc(got, func(a, b storage.Delivery) int { return strings.Compare(a.Message.Type, b.Message.Type) })
			r.settle(lease, retrying(got[2], time.Hour), failed(got[0]))
			finding := func(kind admin.Kind) admin.Finding {
				s := r.status()
				for _, f := range s.Findings(time.Hour) {
					if f.Kind == kind {
						return f
					}
				}
				return admin.Finding{}
			}
			for kind, want := range map[admin.Kind]string{admin.KindFailed: "too large for the broker", admin.KindRetrying: "the broker refused it"} {
				if f := finding(kind); f.Error != want || !strings.HasSuffix(f.Text, want) {
					r.tb.Errorf("%s: %+v, want the error %q", kind, f, want)
				}
			}
			if since := finding(admin.KindRetrying).Since; since.Before(reminder.NotBefore) {
				r.tb.Errorf("due at %v, but retrying since %v", reminder.NotBefore, since)
			}
			r.settle(lease, retrying(got[1], time.Hour))
			if since := finding(admin.KindRetrying).Since; since.After(got[1].Message.CreatedAt) {
				r.tb.Errorf("the reminder hides a message of %v: retrying since %v", got[1].Message.CreatedAt, since)
			}
		}},
		{name: "what was set aside and is due", run: func(r *storeRig[Tx]) {
			r.enqueue(message("", "a"), message("", "b"), message("", "c"))
			lease := r.acquire()
			got := r.take(lease, 3)
			r.settle(lease, retrying(got[0], time.Hour), failed(got[1]))
			if s := r.routeStatus("route"); !s.OldestDue.IsZero() {
				r.tb.Errorf("before its time: due since %v", s.OldestDue)
			}
			before := r.now()
			r.settle(lease, retrying(got[2], time.Millisecond))
			r.close(lease)
			for r.now().Sub(before) < 20*time.Millisecond {
				time.Sleep(time.Millisecond)
			}
			if s := r.routeStatus("route"); s.OldestDue.Before(before.Add(-2*time.Millisecond)) || s.OldestDue.After(r.now()) {
				r.tb.Errorf("put back at %v, due since %v", before, s.OldestDue)
			}
		}},
		{name: "what is replayed waits since then", run: func(r *storeRig[Tx]) {
			r.enqueue(message("", "old"))
			lease := r.acquire()
			r.settle(lease, sent(r.expect(lease, "old")...)...)
			r.close(lease)
			asked := r.now()
			r.acts(admin.Request{Action: admin.Replay, Filter: admin.Filter{Route: "route"}}, "old")
			if s := r.routeStatus("route"); s.Pending != 1 || s.OldestPending.Before(asked) {
				r.tb.Errorf("asked for at %v: %+v", asked, s)
			}
			r.enqueue(message("", "new"))
			lease = r.acquire()
			d := r.take(lease, 2)
			if d[0].Message.Type != "new" {
				d[0], d[1] = d[1], d[0]
			}
			r.settle(lease, pending(d[0], time.Hour), sent(d[1])[0])
			if s := r.routeStatus("route"); s.Pending != 1 || !s.OldestPending.Equal(d[0].Message.CreatedAt) {
				r.tb.Errorf("%v was put back untried: %+v", d[0].Message, s)
			}
		}},
		{name: "the oldest pending is one of the route's topics", run: func(r *storeRig[Tx]) {
			r.enqueue(outbox.Message{Topic: "a", Type: "1"})
			lease := r.acquire(topics("b"))
			if s := r.routeStatus("route"); !s.OldestPending.IsZero() {
				r.tb.Errorf("none of its topics waits: %+v", s)
			}
			r.enqueue(outbox.Message{Topic: "b", Type: "2"})
			if s := r.routeStatus("route"); s.OldestPending.IsZero() {
				r.tb.Errorf("one of its topics waits: %+v", s)
			}
			r.close(lease)
		}},
		{name: "a route is late only with messages of its own", run: func(r *storeRig[Tx]) {
			lease := r.acquire(topics("b"))
			r.close(lease)
			var many []outbox.Message
			for range 1500 {
				many = append(many, outbox.Message{Topic: "a"})
			}
			r.enqueue(many...)
			if s := r.routeStatus("route"); !s.OldestPending.IsZero() || s.Pending != 0 {
				r.tb.Errorf("none of its topics waits: %+v", s)
			}
			r.enqueue(outbox.Message{Topic: "b"})
			if s := r.routeStatus("route"); s.OldestPending.IsZero() || s.Pending != 1 {
				r.tb.Errorf("one waits behind many others: %+v", s)
			}
		}},
		{name: "topics that no route takes", run: func(r *storeRig[Tx]) {
			lease := r.acquire(topics("a.*", "b"))
			var all []outbox.Message
			for i, topic := range []string{"a.x", "a", "b", "B", "a.x.y", "a"} {
				all = append(all, outbox.Message{Topic: topic, Type: fmt.Sprint(i)})
			}
			r.enqueue(all...)
			s := r.status()
			var got []string
			for _, u := range s.Unrouted {
				got = append(got, fmt.Sprintf("%s %d", u.Topic, u.Messages))
				near(r, "the newest", u.Newest)
			}
			if want := []string{"B 1", "a 2", "a.x.y 1"}; !slices.Equal(got, want) {
				r.tb.Errorf("unrouted are %q, want %q", got, want)
			}
			r.close(lease)
		}},
		{name: "relays that take different topics", shards: 2, run: (*storeRig[Tx]).checkRelaysWithDifferentTopics},
		{name: "relays at work", run: func(r *storeRig[Tx]) {
			_, err := r.h.Store.Look(r.ctx, storage.Member{Owner: "one", Routes: []string{"idle", "route"}}, longTTL)
			r.ok("look at the roster", err)
			s := r.status()
			if len(s.Relays) != 1 || s.Relays[0].Owner != "one" || !slices.Equal(s.Relays[0].Routes, []string{"idle", "route"}) || !s.Relays[0].Expires.After(s.At) {
				r.tb.Errorf("relays: %+v", s.Relays)
			}
			if idle := r.routeStatus("idle"); idle.Orphaned {
				r.tb.Errorf("a relay serves it: %+v", idle)
			}
		}},
	}
}

// everySixth returns n messages. A sixth of them has the topic "own.x", and the others "other".
func everySixth(n int) []outbox.Message {
	all := make([]outbox.Message, n)
	for i := range all {
		if all[i].Topic = "other"; i%6 == 0 {
			all[i].Topic = "own.x"
		}
	}
	return all
}

func adminBacklogTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "only the route's own messages are pending", shards: 2, run: func(r *storeRig[Tx]) {
			for n := range 2 {
				r.close(r.acquire(shard(n), topics("own.*")))
				r.close(r.acquire(shard(n), route("all")))
			}
			undone := r.begin()
			r.enqueueIn(undone, everySixth(12)...)
			r.rollback(undone)
			r.enqueue(everySixth(120)...)
			for name, want := range map[string]int64{"route": 20, "all": 120} {
				if s := r.routeStatus(name); s.Pending != want || s.PendingEstimated != 0 {
					r.tb.Errorf("want exactly %d pending: %+v", want, s)
				}
			}
			removed, err := r.admin().RemoveRoute(r.ctx, "route", false, "anna", "")
			if r.ok("remove", err); removed.Pending != 20 {
				r.tb.Errorf("removed %+v", removed)
			}
		}},
		{name: "a large backlog is right within a tenth", run: func(r *storeRig[Tx]) {
			r.close(r.acquire(topics("own.*")))
			for range 11 {
				r.enqueue(everySixth(3000)...)
			}
			if s := r.routeStatus("route"); s.Pending < 4950 || s.Pending > 6050 || s.Pending != 5500 && s.PendingEstimated == 0 {
				r.tb.Errorf("want about 5500 pending: %+v", s)
			}
		}},
		{name: "more was put back than is counted", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", "a", "b", "c")...)
			lease := r.acquire()
			got := r.take(lease, 3)
			r.settle(lease, pending(got[0], longTTL), pending(got[1], longTTL), pending(got[2], longTTL))
			few, err := r.admin().Status(r.ctx, admin.StatusOptions{CountUpTo: 2})
			if r.ok("status", err); few.Routes[0].Pending != 2 || !few.Routes[0].PendingAtLeast || r.routeStatus("route").PendingAtLeast {
				r.tb.Errorf("counting up to two: %+v", few.Routes[0])
			}
		}},
	}
}

// checkRelaysWithDifferentTopics checks the status of a route on two shards, during a rollout.
func (r *storeRig[Tx]) checkRelaysWithDifferentTopics() {
	relays := []coverage.Subscriber{
		{Owner: "one", Topics: []string{"a", "b"}, Lease: longTTL},
		{Owner: "two", Topics: []string{"b", "c"}, Lease: longTTL},
	}
	var leases []storage.Lease
	for i, s := range relays {
		leases = append(leases, r.acquire(shard(i), owner(s.Owner), topics(s.Topics...)))
	}
	const pending = 40 // each has its own key, so both shards get some
	var all []outbox.Message
	for i := range pending {
		all = append(all, outbox.Message{Topic: "b", Key: fmt.Sprint(i)})
	}
	r.enqueue(all...)
	s := r.routeStatus("route")
	if !slices.Equal(s.Topics, []string{"a", "b", "c"}) || !slices.Equal(s.Shards[0].Topics, relays[0].Topics) || !slices.Equal(s.Shards[1].Topics, relays[1].Topics) {
		r.tb.Errorf("topics: %+v", s)
	}
	if s.Pending != pending {
		r.tb.Errorf("pending: %+v", s)
	}

	noneIsUnrouted := func() {
		r.tb.Helper()
		if strays := r.status().Unrouted; len(strays) > 0 {
			r.tb.Errorf("a relay takes them: %+v", strays)
		}
	}
	firstKey, secondKey := r.receive(leases[0], 1)[0].Message.Key, r.receive(leases[1], 1)[0].Message.Key
	r.enqueue(outbox.Message{Topic: "a", Key: firstKey}, outbox.Message{Topic: "c", Key: secondKey})
	noneIsUnrouted()

	// Now each topic comes to the shard of the relay that lacks it.
	r.subscribe(r.h.Store.Coverage(), relays)
	r.enqueue(outbox.Message{Topic: "a", Key: secondKey}, outbox.Message{Topic: "c", Key: firstKey})
	noneIsUnrouted()
}

// subscribe records the topics of each relay on the shards of all of them, as running relays do.
func (r *storeRig[Tx]) subscribe(tables coverage.Tables, relays []coverage.Subscriber) {
	r.tb.Helper()
	for shard := range relays {
		err := coverage.Update(r.ctx, tables, shard, []string{"route"}, func(c *coverage.Cursor, tail int64) {
			for _, s := range relays {
				c.Subscribe(s, tail)
			}
		})
		r.ok("subscribe", err)
	}
}
