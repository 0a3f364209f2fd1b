package conformance

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
)

// Sharing tests the roster: which relays are listed as running, in
// which order and for how long, and which routes are paused. It needs Harness.SetPaused.
func Sharing[Tx any](t *testing.T, factory Factory[Tx]) {
	runStoreTests(t, factory, sharingTests[Tx]())
}

func sharingTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "whoever looks is on the roster", run: func(r *storeRig[Tx]) {
			r.roster(r.h.Store, "one").is("one")
			r.roster(r.h.Store, "one").is("one")
		}},
		{name: "all see the same, in the order of joining", run: func(r *storeRig[Tx]) {
			second := r.second()
			r.roster(second, "zeta")
			r.tick()
			r.roster(r.h.Store, "alpha")
			r.tick()
			r.roster(second, "mu")
			for range 3 {
				r.roster(r.h.Store, "alpha").is("zeta", "alpha", "mu")
				r.roster(second, "zeta").is("zeta", "alpha", "mu")
				r.roster(second, "mu").is("zeta", "alpha", "mu")
			}
		}},
		{name: "leaving takes effect at once", run: func(r *storeRig[Tx]) {
			second := r.second()
			r.roster(r.h.Store, "one")
			r.tick()
			r.roster(second, "two").is("one", "two")
			r.leave(r.h.Store, "one")
			r.roster(second, "two").is("two")
			r.leave(r.h.Store, "one")
			r.leave(second, "who was never there")
			r.tick()
			r.roster(r.h.Store, "one").is("two", "one")
			r.roster(second, "two").is("two", "one")
		}},
		{name: "one that was taken off by others comes back", run: func(r *storeRig[Tx]) {
			second := r.second()
			r.roster(r.h.Store, "one").is("one")
			r.leave(second, "one")
			r.roster(r.h.Store, "one").is("one")
			r.tick()
			r.roster(second, "two").is("one", "two")
		}},
		{name: "without a sign of life it is gone when its time is over", run: func(r *storeRig[Tx]) {
			const short = 600 * time.Millisecond
			began := time.Now()
			r.look(r.h.Store, storage.Member{Owner: "dead", Routes: []string{"route"}}, short)
			r.tick()
			first := r.roster(r.second(), "alive")
			if took := time.Since(began); took < short*2/3 {
				first.is("dead", "alive")
			}
			gone := began.Add(short)
			for r.roster(r.h.Store, "alive").has("dead") {
				if time.Since(gone) > patience {
					r.tb.Fatalf("still on the roster %v after its end", time.Since(gone))
				}
			}
			if early := time.Until(began.Add(short * 2 / 3)); early > 0 {
				r.tb.Fatalf("gone %v too early", early)
			}
			// It joins like a new relay.
			r.look(r.h.Store, storage.Member{Owner: "dead", Routes: []string{"route"}}, longTTL)
			r.roster(r.h.Store, "alive").is("alive", "dead")
			r.roster(r.h.Store, "dead").is("alive", "dead")
		}},
		{name: "who goes on looking stays, and keeps its place", run: func(r *storeRig[Tx]) {
			const short = 600 * time.Millisecond
			other := r.second()
			r.look(r.h.Store, storage.Member{Owner: "one"}, short)
			last := time.Now()
			r.tick()
			for end := last.Add(2 * short); last.Before(end); {
				before := time.Now()
				roster := r.roster(other, "two")
				r.look(r.h.Store, storage.Member{Owner: "one"}, short)
				if time.Since(last) >= short*2/3 {
					r.t.Log("the machine stood still for longer than the time to live: nothing is learnt")
					return
				}
				roster.is("one", "two")
				last = before
			}
		}},
		{name: "routes are told, and what changes of them", run: func(r *storeRig[Tx]) {
			for _, routes := range [][]string{{"a", "b"}, {"b"}, {}, {`"quoted", {braced}`, "", "späte Post", `back\slash`, "null"}} {
				r.look(r.h.Store, storage.Member{Owner: "one", Routes: routes}, longTTL)
				for _, m := range r.look(r.second(), storage.Member{Owner: "two"}, longTTL).Members {
					if m.Owner == "one" && !slices.Equal(m.Routes, routes) {
						r.tb.Errorf("routes %q, want %q", m.Routes, routes)
					}
				}
			}
			const strange = `o'ne "two", {three} ✓ \`
			r.roster(r.h.Store, strange)
			if roster := r.roster(r.second(), "two"); !roster.has(strange) {
				r.tb.Errorf("%q is not on the roster %+v", strange, roster.Members)
			}
		}},
		{name: "many at once agree", run: func(r *storeRig[Tx]) {
			const relays = 8
			stores := []storage.Store{r.h.Store, r.second()}
			var all sync.WaitGroup
			errs := make(chan error, relays)
			for i := range relays {
				all.Go(func() {
					for range 10 {
						self := storage.Member{Owner: fmt.Sprint("relay ", i), Routes: []string{"route"}}
						if _, err := stores[i%2].Look(r.ctx, self, longTTL); err != nil {
							errs <- err
							return
						}
					}
				})
			}
			all.Wait()
			close(errs)
			for err := range errs {
				r.ok("look", err)
			}
			want := r.roster(stores[0], "relay 0").owners()
			if len(want) != relays {
				r.tb.Fatalf("on the roster are %q", want)
			}
			for i := range relays {
				r.roster(stores[i%2], fmt.Sprint("relay ", i)).is(want...)
			}
		}},
		{name: "paused routes are told until they are resumed", run: func(r *storeRig[Tx]) {
			second := r.second()
			pause := func(route string, paused bool) { r.tb.Helper(); r.ok("pause", r.h.SetPaused(r.ctx, route, paused)) }
			r.roster(r.h.Store, "one").pauses()
			pause("a", true)
			pause(`strange "route"`, true)
			r.roster(r.h.Store, "one").pauses("a", `strange "route"`)
			r.roster(second, "two").pauses("a", `strange "route"`)
			pause("a", false)
			r.roster(second, "two").pauses(`strange "route"`)
			pause(`strange "route"`, false)
			r.roster(r.h.Store, "one").pauses()
		}},
		{name: "what troubles a relay shows until it is off the roster", run: func(r *storeRig[Tx]) {
			r.roster(r.h.Store, "one")
			report := func(owner string, troubles ...storage.Trouble) {
				r.tb.Helper()
				ahead := r.now().Add(time.Hour) // the relay's clock is wrong
				for i := range troubles {
					troubles[i].Since, troubles[i].LastAt = ahead.Add(-time.Minute), ahead
				}
				r.ok("report", r.h.Store.Report(r.ctx, owner, storage.Report{At: ahead, Troubles: troubles}))
			}
			shard := 0
			report("one", storage.Trouble{Route: "route", Destination: `späte "Post"`, Class: "unavailable", Alarm: true, Error: "WRONGPASS \x00 'x'", Count: 7},
				storage.Trouble{Route: "route", Shard: &shard, Class: storage.ClassStore, Error: "denied", Count: 1}, storage.Trouble{Route: "of another store"})
			report("who is not there", storage.Trouble{Route: "route"})
			s := r.routeStatus("route")
			if len(s.Troubles) != 2 {
				r.tb.Fatalf("troubles %+v", s.Troubles)
			}
			first, second := s.Troubles[0], s.Troubles[1]
			if first.Relay != "one" || first.Destination != `späte "Post"` || first.Class != "unavailable" || !first.Alarm || first.Error != "WRONGPASS \x00 'x'" || first.Count != 7 || first.Shard != nil {
				r.tb.Errorf("the first: %+v", first)
			}
			if second.Shard == nil || *second.Shard != 0 || second.Class != storage.ClassStore {
				r.tb.Errorf("the second: %+v", second)
			}
			if ago := r.now().Sub(first.Since); ago < 55*time.Second || ago > 70*time.Second {
				r.tb.Errorf("by the store's clock it began %v ago, want a minute", ago)
			}
			r.otherRelaysRead("one", 3)
			r.roster(r.h.Store, "one") // a look keeps the troubles
			if s := r.routeStatus("route"); len(s.Troubles) != 2 {
				r.tb.Errorf("after another look: %+v", s.Troubles)
			}
			report("one")
			if s := r.routeStatus("route"); len(s.Troubles) != 0 {
				r.tb.Errorf("when it is well again: %+v", s.Troubles)
			}
			r.otherRelaysRead("one", 0)
		}},
		{name: "it counts what a new route would send again", run: func(r *storeRig[Tx]) {
			before := func(route string, topics ...string) (n int64) {
				r.tb.Helper()
				all, err := r.h.Store.Before(r.ctx, route, topics)
				r.ok("before", err)
				for _, p := range all {
					n += p.Messages
				}
				return n
			}
			r.enqueue(message("k", "a"), message("k", "b"), message("k", "c"), message("", "d"), message("", "e"))
			lease := r.acquire()
			got := r.take(lease, 4)
			r.settle(lease, sent(got[0])...)
			r.settle(lease, retrying(got[1], time.Millisecond), blocked(got[2])[0]) // d has no outcome
			if n := before("new", "**"); n < 4 {
				r.tb.Errorf("%d messages would be sent again, want at least 4", n)
			}
			if n := before("new", "nothing of that"); n != 0 {
				r.tb.Errorf("of other topics: %d messages", n)
			}
		}},
		{name: "leases do not depend on it", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a")...)
			r.roster(r.h.Store, "two")
			lease := r.acquire(owner("one"))
			r.held(r.second(), owner("two"))
			r.settle(lease, sent(r.expect(lease, "a")...)...)
		}},
	}
}

// seenRoster is a roster with the methods that check it.
type seenRoster[Tx any] struct {
	storage.Roster
	r *storeRig[Tx]
}

// roster returns the roster that the owner sees. The owner serves one route.
func (r *storeRig[Tx]) roster(store storage.Store, owner string) seenRoster[Tx] {
	r.tb.Helper()
	return seenRoster[Tx]{r.look(store, storage.Member{Owner: owner, Routes: []string{"route"}}, longTTL), r}
}

func (r *storeRig[Tx]) look(store storage.Store, self storage.Member, ttl time.Duration) storage.Roster {
	r.tb.Helper()
	roster, err := store.Look(r.ctx, self, ttl)
	r.ok("look", err)
	return roster
}

func (r *storeRig[Tx]) leave(store storage.Store, owner string) {
	r.tb.Helper()
	r.ok("leave", store.Leave(r.ctx, owner))
}

// tick waits until the store's clock has moved. Some clocks tick in milliseconds.
func (r *storeRig[Tx]) tick() {
	r.tb.Helper()
	for begun := r.now(); r.now().Sub(begun) < time.Millisecond; {
		time.Sleep(100 * time.Microsecond)
	}
}

func (s seenRoster[Tx]) owners() (owners []string) {
	for _, m := range s.Members {
		owners = append(owners, m.Owner)
	}
	return owners
}

func (s seenRoster[Tx]) has(owner string) bool { return slices.Contains(s.owners(), owner) }

func (s seenRoster[Tx]) is(want ...string) {
	s.r.tb.Helper()
	if got := s.owners(); !slices.Equal(got, want) {
		s.r.tb.Fatalf("on the roster are %q, want %q", got, want)
	}
}

func (s seenRoster[Tx]) pauses(want ...string) {
	s.r.tb.Helper()
	slices.SortFunc(s.Paused, strings.Compare)
	if !slices.Equal(s.Paused, want) {
		s.r.tb.Fatalf("paused are %q, want %q", s.Paused, want)
	}
}

// otherRelaysRead checks that another relay finds one report, with so many troubles. A store need not
// offer that.
func (r *storeRig[Tx]) otherRelaysRead(owner string, troubles int) {
	r.tb.Helper()
	reader := r.second()
	all, err := reader.Reports(r.ctx)
	r.ok("reports", err)
	var report storage.Report
	if err := json.Unmarshal(all[owner], &report); err != nil || len(all) != 1 || len(report.Troubles) != troubles {
		r.tb.Errorf("another relay reads %q: %v", all, err)
	}
}
