package erasure

import (
	"context"
	"errors"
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

// fixture is a Store for the messages of one shard in memory. It only records what it should erase.
type fixture struct {
	Store
	*memstore.Admin
	t            *testing.T
	memory       *memstore.Store
	erased       []string // payloads
	emptied      []int64  // audit entries
	beforeDelete func() error
}

func withFixture(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		memory := memstore.New(memstore.Options{Shards: 1})
		test(&fixture{Admin: memstore.NewAdmin(memory), t: t, memory: memory, beforeDelete: func() error { return nil }})
	})
}

func (f *fixture) Select(_ context.Context, s *Selection, _ int) (p Page, _ error) {
	for i, m := range f.memory.Messages() {
		switch {
		case s.Key != nil && m.Key != *s.Key, s.Named() && !slices.Contains(s.IDs, m.ID):
		case m.CreatedAt.Before(s.Since), !s.Until.IsZero() && !m.CreatedAt.Before(s.Until):
		default:
			p.Add(int64(i+1), m.ID, m.Topic)
		}
	}
	return p, nil
}

func (f *fixture) Erase(_ context.Context, p Page, _ bool, entry *admin.Entry, count int64) ([]string, error) {
	for _, seq := range p.Seqs {
		f.erased = append(f.erased, string(f.memory.Messages()[seq-1].Payload))
	}
	entry.Count += count
	return nil, nil
}

func (f *fixture) EmptyEntries(_ context.Context, ids []int64, _ *admin.Entry) error {
	f.emptied = append(f.emptied, ids...)
	return nil
}

func (f *fixture) Finish(context.Context, string, *admin.Entry) error { return nil }

func (f *fixture) TimerTable() timers.Table[admin.Entry] { return hookedTable{f.Admin.TimerTable(), f} }

type hookedTable struct {
	timers.Table[admin.Entry]
	fixture *fixture
}

func (h hookedTable) Delete(ctx context.Context, list []timers.Timer, entry *admin.Entry) ([]timers.Name, error) {
	if err := h.fixture.beforeDelete(); err != nil {
		return nil, err
	}
	return h.Table.Delete(ctx, list, entry)
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// schedule makes a due timer, and returns its ID a second later.
func (f *fixture) schedule(key, payload string) uuid.UUID {
	m := outbox.Message{ID: uuid.New(), Topic: "t", Key: key, Type: "timeout", Payload: []byte(payload), NotBefore: time.Now()}
	tx := f.memory.Begin()
	f.check(outbox.NewWriter(f.memory).Schedule(f.t.Context(), tx, outbox.Timer{Message: m}))
	f.check(tx.Commit())
	time.Sleep(time.Second)
	return m.ID
}

func (f *fixture) enqueue(key, payload string) {
	tx := f.memory.Begin()
	f.check(outbox.NewWriter(f.memory).Enqueue(f.t.Context(), tx, outbox.Message{Topic: "t", Key: key, Payload: []byte(payload)}))
	f.check(tx.Commit())
}

func (f *fixture) fire() {
	_, err := f.memory.Timers().Fire(f.t.Context())
	f.check(err)
}

func (f *fixture) plan(filter admin.Filter) *Plan {
	ctx := f.t.Context()
	layout, err := f.Layout(ctx)
	f.check(err)
	found, err := FindTimers(ctx, f, layout, filter)
	f.check(err)
	plan, err := NewPlan(ctx, f, Selection{Key: filter.Key, KeyPrefix: filter.KeyPrefix, IDs: filter.IDs, Until: filter.Until}, 1)
	f.check(err)
	plan.Include(found)
	return plan
}

func (f *fixture) run(plan *Plan) (admin.Entry, error) {
	return plan.Run(f.t.Context(), Options{Progress: func(string, ...any) {}})
}

// expect checks the payloads of the erased messages, and of the remaining timers.
func (f *fixture) expect(erased, waiting string) {
	f.t.Helper()
	rows, err := f.TimerTable().Scan(f.t.Context(), timers.Query{Payloads: true, Limit: 10})
	f.check(err)
	var left []string
	for _, row := range rows {
		left = append(left, string(row.Payload))
	}
	if strings.Join(f.erased, " ") != erased || strings.Join(left, " ") != waiting {
		f.t.Errorf("erased %q and left the timers %q, want %q and %q", f.erased, left, erased, waiting)
	}
}

func TestATimerCannotEscapeAfterTheCount(t *testing.T) {
	byKey := func(uuid.UUID) admin.Filter { return admin.Filter{Key: new("anna")} }
	byID := func(id uuid.UUID) admin.Filter { return admin.Filter{IDs: []uuid.UUID{id}} }
	byAge := func(uuid.UUID) admin.Filter { return admin.Filter{Until: time.Now()} }
	byPayload := func(uuid.UUID) admin.Filter { return admin.Filter{Payload: "first"} }
	fires := (*fixture).fire
	replaced := func(f *fixture) { f.schedule("anna", "second") }
	replacedAndFires := func(f *fixture) { replaced(f); f.fire() }
	for _, c := range []struct {
		name            string
		filter          func(uuid.UUID) admin.Filter
		meanwhile       func(*fixture)
		erased, waiting string
	}{
		{"by key, unchanged", byKey, func(*fixture) {}, "", ""},
		{"by key, fired", byKey, fires, "first", ""},
		{"by ID, fired", byID, fires, "first", ""},
		{"by age, fired", byAge, fires, "first", ""},
		{"by key, replaced", byKey, replaced, "", ""},
		{"by ID, replaced", byID, replaced, "", ""},
		{"by key, replaced and fired", byKey, replacedAndFires, "second", ""},
		{"by ID, replaced and fired", byID, replacedAndFires, "second", ""},
		{"the replacement does not match", byPayload, replaced, "", "second"},
		{"the fired replacement does not match", byPayload, replacedAndFires, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				plan := f.plan(c.filter(f.schedule("anna", "first")))
				if plan.timers.Count() != 1 || len(plan.Missing()) > 0 {
					f.t.Errorf("counted %d timers, and misses %q", plan.timers.Count(), plan.Missing())
				}
				c.meanwhile(f)
				f.enqueue("anna", "uncounted")
				f.schedule("ben", "~")
				entry, err := f.run(plan)
				f.check(err)
				f.expect(c.erased, strings.TrimSpace(c.waiting+" ~"))
				if want := plan.timers.Deleted + int64(len(f.erased)); entry.Count != want {
					f.t.Errorf("the audit counts %d, want %d", entry.Count, want)
				}
			})
		})
	}
}

func TestMessagesAreErasedIfATimerKeepsBeingReplaced(t *testing.T) {
	prepare := func(f *fixture) *Plan {
		f.schedule("anna", "timer")
		f.enqueue("anna", "message")
		return f.plan(admin.Filter{Key: new("anna")})
	}
	withFixture(t, func(f *fixture) {
		plan := prepare(f)
		f.beforeDelete = func() error { f.schedule("anna", "again"); return nil }
		if _, err := f.run(plan); !errors.Is(err, errReplaced) {
			f.t.Errorf("with endless replacements: %v", err)
		}
		f.expect("message", "again")
	})
}

func TestAuditEntriesAboutTimersAreEmptied(t *testing.T) {
	withFixture(t, func(f *fixture) {
		discard := func(filter admin.Filter) int64 {
			filter.States = []outbox.State{admin.Timer}
			result, err := admin.New(f).Act(f.t.Context(), admin.Request{Action: admin.Discard, Filter: filter})
			f.check(err)
			return result.AuditID
		}
		id := f.schedule("anna-1", "")
		byID := discard(admin.Filter{IDs: []uuid.UUID{id}})
		f.schedule("anna-2", "")
		byKey := discard(admin.Filter{Key: new("anna-2")})
		f.schedule("ben", "")
		discard(admin.Filter{Key: new("ben")})
		again := f.schedule("anna-2", "")
		for _, c := range []struct {
			filter admin.Filter
			want   []int64
		}{
			{admin.Filter{IDs: []uuid.UUID{id}}, []int64{byID}},
			{admin.Filter{IDs: []uuid.UUID{again}}, []int64{byKey}},
			{admin.Filter{KeyPrefix: "anna-"}, []int64{byKey, byID}},
		} {
			f.emptied = nil
			if _, err := f.run(f.plan(c.filter)); err != nil || !slices.Equal(f.emptied, c.want) {
				f.t.Errorf("%+v: emptied %v, want %v: %v", c.filter, f.emptied, c.want, err)
			}
		}
	})
}
