package timertest

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
)

func scanSelects[Tx any](f *fixture[Tx]) {
	typed := f.timer("a", "12345", time.Hour)
	typed.ID, typed.Type, typed.Headers = uuid.New(), "t", map[string]string{"h": "v"}
	f.schedule(typed)
	for _, key := range []string{"b", "ab", "a_", "a%", `a\`, "aé", "a", "A"} {
		f.schedule(f.timer(key, "", time.Hour))
	}
	want := func(q timers.Query, names ...string) {
		f.Helper()
		for _, q.Limit = range []int{1, 100} {
			var got []string
			for _, timer := range f.scan(q) {
				got = append(got, timer.Key+timer.Type)
			}
			if !slices.Equal(got, names) {
				f.Errorf("Scan(%+v) returns %q, want %q", q, got, names)
			}
		}
	}
	want(timers.Query{}, "A", "a", "at", "a%", `a\`, "a_", "ab", "aé", "b")
	want(timers.Query{Key: new("a")}, "a", "at")
	want(timers.Query{Key: new("")})
	want(timers.Query{KeyPrefix: "a"}, "a", "at", "a%", `a\`, "a_", "ab", "aé")
	for _, pattern := range []string{"a%", "a_", `a\`} {
		want(timers.Query{KeyPrefix: pattern}, pattern)
	}
	want(timers.Query{IDs: []uuid.UUID{uuid.New(), typed.ID}}, "at")
	want(timers.Query{IDs: []uuid.UUID{typed.ID}, Key: new("b")})
	want(timers.Query{After: &timers.Name{Key: "ac"}}, "aé", "b")

	for _, payloads := range []bool{false, true} {
		got := f.scan(timers.Query{IDs: []uuid.UUID{typed.ID}, Payloads: payloads, Limit: 1})[0]
		hasContent := (len(got.Payload) > 0) == payloads && (got.Headers["h"] == "v") == payloads
		if !hasContent || got.Size != 5 || got.Error != "" || got.CreatedAt.Sub(f.began).Abs() > time.Hour/2 {
			f.Errorf("with Payloads %t, Scan returns %+v", payloads, got)
		}
	}
}

func deleteRemoves[Tx any](f *fixture[Tx]) {
	f.schedule(f.timer("a", "a", time.Hour), f.timer("b", "b", time.Hour), f.timer("fired", "fired", -time.Second), f.timer("replaced", "old", time.Hour))
	list := f.waiting()
	f.schedule(f.timer("replaced", "new", time.Hour))
	f.fire(1)
	entry := &admin.Entry{By: "anna", Action: string(admin.Discard)}
	remove := func(some []timers.Timer, want ...timers.Name) {
		f.Helper()
		got, err := f.table.Delete(f.Context(), some, entry)
		f.must(err)
		if !slices.Equal(got, want) {
			f.Errorf("Delete returns %v, want %v", got, want)
		}
	}
	audit := func() []admin.Entry {
		entries, err := f.store.Admin.Audit(f.Context(), 0, 10)
		f.must(err)
		return entries
	}

	tx := f.begin()
	f.cancelIn(tx, list[1].Timer, true)
	brief, cancel := context.WithTimeout(f.Context(), 200*time.Millisecond)
	defer cancel()
	if got, err := f.table.Delete(brief, list, entry); err == nil || len(got) > 0 {
		f.Errorf("with a locked timer, Delete returns %v, %v", got, err)
	}
	f.must(f.store.Rollback(tx))
	remove(list[2:])
	f.wantWaiting("a", "b", "new")
	if entries := audit(); len(entries) > 0 {
		f.Errorf("nothing was deleted, but the audit log has %+v", entries)
	}

	remove(list[:1], list[0].Name())
	remove(list, list[1].Name())
	f.wantWaiting("new")
	if entries := audit(); len(entries) != 1 || entries[0].ID != entry.ID || entries[0].Count != 2 || entries[0].By != "anna" {
		f.Errorf("the audit log has %+v, want one entry for both timers", entries)
	}
}

func summaryCounts[Tx any](f *fixture[Tx]) {
	want := func(waiting, overdue int64) timers.Summary {
		f.Helper()
		got, err := f.table.Summary(f.Context())
		f.must(err)
		if got.Waiting != waiting || got.Overdue != overdue || (got.Oldest != nil) != (overdue > 0) || got.Broken > 0 || got.FirstBroken != nil {
			f.Fatalf("Summary returns %+v, want %d waiting and %d overdue", got, waiting, overdue)
		}
		return got
	}
	want(0, 0)
	f.schedule(f.timer("a", "", -24*time.Hour), f.timer("oldest", "payload", -48*time.Hour), f.timer("future", "", 24*time.Hour))
	want(3, 0) // they are long past, but were only just scheduled
	f.must(f.store.Age(time.Hour))
	got := want(3, 2)
	if got.Oldest.Key != "oldest" || len(got.Oldest.Payload) > 0 || (got.Late-time.Hour).Abs() > time.Hour/2 {
		f.Errorf("the oldest is %+v, and %v late; want an hour", got.Oldest, got.Late)
	}
}
