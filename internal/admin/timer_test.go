package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

var onlyTimers = []outbox.State{admin.Timer}

type timerFixture struct {
	*testing.T
	*admin.Admin
	store   *memstore.Store
	largest int // the largest Limit of a scan
}

type watchedStore struct {
	*memstore.Admin
	fixture *timerFixture
}

func (w watchedStore) TimerTable() timers.Table[admin.Entry] {
	return watchedTable{w.Admin.TimerTable(), w.fixture}
}

// watchedTable records the scans, and gives the timers of type "broken" an error.
type watchedTable struct {
	timers.Table[admin.Entry]
	fixture *timerFixture
}

func (w watchedTable) Scan(ctx context.Context, q timers.Query) ([]timers.Timer, error) {
	w.fixture.largest = max(w.fixture.largest, q.Limit)
	rows, err := w.Table.Scan(ctx, q)
	for i := range rows {
		if rows[i].Type == "broken" {
			rows[i].Error = "Header repeated"
		}
	}
	return rows, err
}

func withTimers(t *testing.T, test func(f *timerFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &timerFixture{T: t, store: memstore.New(memstore.Options{Shards: 1})}
		f.Admin = admin.New(watchedStore{memstore.NewAdmin(f.store), f})
		test(f)
	})
}

func (f *timerFixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// schedule returns the timer's ID, a second later. By default the timer is due in an hour.
func (f *timerFixture) schedule(m outbox.Message) uuid.UUID {
	if m.ID == uuid.Nil {
		m.ID = uuid.New()
	}
	if m.NotBefore.IsZero() {
		m.NotBefore = time.Now().Add(time.Hour)
	}
	tx := f.store.Begin()
	f.check(outbox.NewWriter(f.store).Schedule(f.Context(), tx, outbox.Timer{Message: m, Latest: time.Now().Add(2 * time.Hour)}))
	f.check(tx.Commit())
	time.Sleep(time.Second)
	return m.ID
}

// keys lists all pages of the timers that fit.
func (f *timerFixture) keys(filter admin.Filter, limit int) string {
	f.Helper()
	filter.States = onlyTimers
	var keys []string
	for q := (admin.Query{Filter: filter, Limit: limit}); ; {
		page, err := f.List(f.Context(), q)
		f.check(err)
		if len(page.Messages) > limit {
			f.Errorf("a page has %d timers", len(page.Messages))
		}
		for _, m := range page.Messages {
			keys = append(keys, m.Key)
		}
		if q.After = page.Next; q.After == nil {
			return strings.Join(keys, " ")
		}
	}
}

func TestFiltersSelectTimers(t *testing.T) {
	withTimers(t, func(f *timerFixture) {
		f.schedule(outbox.Message{Topic: "shop.orders", Key: "a/1", Type: "overdue", Payload: []byte(`{"name":"Anna"}`)})
		second := time.Now()
		id := f.schedule(outbox.Message{Topic: "shop.mail", Key: "a/2", Headers: map[string]string{"tenant": "7"}})
		f.schedule(outbox.Message{Topic: "search", Key: "b:ü", Type: "broken"})
		for _, c := range []struct {
			filter admin.Filter
			want   string
		}{
			{admin.Filter{}, "a/1 a/2 b:ü"},
			{admin.Filter{Topic: "shop.*"}, "a/1 a/2"},
			{admin.Filter{Topics: []string{"search", "*.mail"}}, "a/2 b:ü"},
			{admin.Filter{Key: new("a/2")}, "a/2"},
			{admin.Filter{Key: new("")}, ""},
			{admin.Filter{KeyPrefix: "a/"}, "a/1 a/2"},
			{admin.Filter{Type: "overdue"}, "a/1"},
			{admin.Filter{IDs: []uuid.UUID{id}}, "a/2"},
			{admin.Filter{IDs: []uuid.UUID{id}, Key: new("a/1")}, ""},
			{admin.Filter{Since: second}, "a/2 b:ü"},
			{admin.Filter{Until: second}, "a/1"},
			{admin.Filter{Error: "header"}, "b:ü"},
			{admin.Filter{Header: "Tenant=7"}, "a/2"},
			{admin.Filter{Payload: "anna"}, "a/1"},
		} {
			for _, limit := range []int{1, 50} {
				if got := f.keys(c.filter, limit); got != c.want {
					f.Errorf("%+v in pages of %d: got %q, want %q", c.filter, limit, got, c.want)
				}
			}
		}
	})
}

func TestASearchAmongTimersIsBounded(t *testing.T) {
	withTimers(t, func(f *timerFixture) {
		for i := range 300 {
			f.schedule(outbox.Message{Topic: "t", Key: fmt.Sprintf("%03d", i)})
		}
		f.schedule(outbox.Message{Topic: "t", Key: "last", Type: "rare"})
		q := admin.Query{Filter: admin.Filter{States: onlyTimers, Type: "rare"}, Limit: 1, Look: 20}
		page, err := f.List(f.Context(), q)
		f.check(err)
		if len(page.Messages) > 0 || page.Next == nil || page.Looked > 40 || f.largest > 40 {
			f.Fatalf("the first page is %+v, after a scan of %d", page, f.largest)
		}
		q.After, q.Look = page.Next, 0
		if page, err = f.List(f.Context(), q); err != nil || len(page.Messages) != 1 {
			f.Errorf("the second page is %+v, %v", page, err)
		}
	})
}

func TestOnlyTheirStateSelectsTimers(t *testing.T) {
	withTimers(t, func(f *timerFixture) {
		ctx := f.Context()
		id := f.schedule(outbox.Message{Topic: "t", Key: "k"})
		for _, states := range [][]outbox.State{nil, admin.Discard.Takes()} {
			result, err := f.Act(ctx, admin.Request{Action: admin.Discard, Filter: admin.Filter{Key: new("k"), States: states}})
			if err != nil || result.Matched > 0 {
				f.Errorf("states %v: %+v, %v", states, result, err)
			}
		}
		_, err := f.Act(ctx, admin.Request{Action: admin.Discard, Filter: admin.Filter{IDs: []uuid.UUID{id}}})
		if !errors.Is(err, admin.ErrNotFound) || !strings.Contains(err.Error(), "but a timer does") {
			f.Errorf("by ID: %v", err)
		}
		for want, filter := range map[string]admin.Filter{
			"other states":            {States: []outbox.State{admin.Timer, outbox.StateFailed}},
			"no route":                {States: onlyTimers, Route: "r"},
			"no reference":            {States: onlyTimers, Places: []admin.Place{{Seq: 1}}},
			"by cause":                {States: onlyTimers, Cause: "3f9a1c07be52"},
			"dropped":                 {States: onlyTimers, Dropped: admin.FateUnsent},
			"no message ID or filter": {States: onlyTimers},
		} {
			if _, err := f.Act(ctx, admin.Request{Action: admin.Discard, Filter: filter}); err == nil || !strings.Contains(err.Error(), want) {
				f.Errorf("%+v: %v", filter, err)
			}
		}
		for _, action := range []admin.Action{admin.Retry, admin.Release, admin.Replay} {
			_, err := f.Act(ctx, admin.Request{Action: action, Filter: admin.Filter{States: onlyTimers, IDs: []uuid.UUID{id}}})
			if !errors.Is(err, admin.ErrWrongState) {
				f.Errorf("%s: %v", action, err)
			}
		}
		if _, err := f.List(ctx, admin.Query{Filter: admin.Filter{States: onlyTimers}, After: &admin.Ref{Route: "r"}}); err == nil {
			f.Error("a list of timers continues after a message")
		}
		if got := f.keys(admin.Filter{}, 50); got != "k" {
			f.Errorf("the timers are %q", got)
		}
	})
}

func TestDiscardDeletesOnlyTheCountedTimers(t *testing.T) {
	withTimers(t, func(f *timerFixture) {
		ctx := f.Context()
		f.schedule(outbox.Message{Topic: "t", Key: "fired", NotBefore: time.Now()})
		f.schedule(outbox.Message{Topic: "t", Key: "kept"})
		f.schedule(outbox.Message{Topic: "t", Key: "replaced"})
		id := f.schedule(outbox.Message{Topic: "t", Key: "same-id"})
		r := admin.Request{Action: admin.Discard, Filter: admin.Filter{States: onlyTimers, Topic: "t"}, DryRun: true, By: "anna"}
		counted, err := f.Act(ctx, r)
		f.check(err)
		if c := counted.Counts; counted.Matched != 4 || c.States[admin.Timer] != 4 || c.NotDue != 3 || len(c.Routes) > 0 {
			f.Errorf("the dry run is %+v", counted)
		}

		_, err = f.store.Timers().Fire(ctx)
		f.check(err)
		f.schedule(outbox.Message{Topic: "t", Key: "replaced"})
		f.schedule(outbox.Message{Topic: "t", Key: "same-id", ID: id})
		f.schedule(outbox.Message{Topic: "t", Key: "new"})
		var skipped []string
		r.DryRun, r.Among = false, counted.Found
		r.Each = func(m admin.Touched) {
			if !m.Changed && m.Left != "" {
				skipped = append(skipped, m.Key)
			}
		}
		result, err := f.Act(ctx, r)
		f.check(err)
		if result.Matched != 4 || result.Changed != 1 || !slices.Equal(skipped, []string{"fired", "replaced", "same-id"}) {
			f.Errorf("skipped %q: %+v", skipped, result)
		}
		if got := f.keys(admin.Filter{}, 50); got != "new replaced same-id" {
			f.Errorf("the timers are %q", got)
		}
		if e, err := f.Entry(ctx, result.AuditID); err != nil || e.Count != 1 || e.By != "anna" || !e.Filter.Only(admin.Timer) {
			f.Errorf("the audit has %+v, %v", e, err)
		}
	})
}

func TestShowFindsATimerUntilItFires(t *testing.T) {
	withTimers(t, func(f *timerFixture) {
		ctx, due := f.Context(), time.Now().Add(time.Minute)
		latest := time.Now().Add(2 * time.Hour)
		id := f.schedule(outbox.Message{Topic: "t", Key: "k", Type: "broken", NotBefore: due, Payload: []byte("hello")})
		all, err := f.Show(ctx, id)
		f.check(err)
		if s := all[0].Timer; s == nil || !s.DueAt.Equal(due) || !s.Latest.Equal(latest) || s.Error == "" || string(all[0].Message.Payload) != "hello" {
			f.Errorf("the timer is %+v", all)
		}
		time.Sleep(time.Minute)
		_, err = f.store.Timers().Fire(ctx)
		f.check(err)
		if all, err = f.Show(ctx, id); err != nil || all[0].Timer != nil || all[0].Place.Seq == 0 {
			f.Errorf("the message is %+v, %v", all, err)
		}
		if _, err := f.Show(ctx, uuid.New()); !errors.Is(err, admin.ErrNotFound) {
			f.Errorf("an unknown ID: %v", err)
		}
	})
}
