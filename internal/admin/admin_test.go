package admin_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestFindings(t *testing.T) {
	now := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	shards := []admin.ShardStatus{{Owner: "relay-1"}, {Owner: "relay-2"}, {Owner: "relay-1"}, {}}
	count := func(s outbox.State, n int64, more bool) []admin.StateCount {
		return []admin.StateCount{{State: s, Count: n, AtLeast: more}}
	}
	s := admin.Status{At: now, Routes: []admin.RouteStatus{
		{Name: "well", Shards: shards, OldestPending: now.Add(-time.Second)},
		{Name: "idle", Orphaned: true},
		{Name: "dead", Orphaned: true, Pending: 7, OldestPending: now.Add(-50 * time.Hour)},
		{Name: "waiting", Orphaned: true, Parked: append(append(count(outbox.StateRetrying, 1, false), count(outbox.StateBlocked, 2, true)...), count(outbox.StateScheduled, 4, false)...)},
		{Name: "slow", Pending: 9, Shards: shards, OldestPending: now.Add(-2 * time.Minute)},
		{Name: "paused", Orphaned: true, Paused: true, PausedAt: now.Add(-2 * time.Hour), PausedBy: "anna", Pending: 3, OldestPending: now.Add(-time.Hour)},
		{Name: "failing", Shards: shards, Parked: count(outbox.StateFailed, 1, false), LastError: "no such queue"},
		{Name: "holding", Shards: shards, Parked: append(count(outbox.StateFailed, 2, false), count(outbox.StateBlocked, 31, false)...), Held: admin.Held{Keys: 2, Messages: 31}, LastError: "too large"},
		{Name: "trying", Shards: shards, Parked: append(count(outbox.StateRetrying, 5, true), count(outbox.StateBlocked, 2, false)...)},
	}, Unrouted: []admin.Unrouted{{Topic: "lost", Messages: 2, Newest: now.Add(-time.Minute)}}, Found: []admin.Finding{
		{Kind: "slot", Text: "a slot keeps much"}, {Kind: "hidden", Bad: true, Route: "well", Text: "a policy hides rows"},
	}}
	var got []string
	for _, f := range s.Findings(0) {
		mark := "note"
		if f.Bad {
			mark = "bad"
		}
		got = append(got, mark+" "+string(f.Kind)+" "+f.Route+": "+f.Text)
	}
	want := []string{
		"bad hidden well: a policy hides rows",
		"bad orphaned dead: no relay is running for it. 7 messages are waiting, the oldest for 2d2h.",
		"bad orphaned waiting: no relay is running for it. More than 3 messages are waiting.",
		"bad stuck slow: messages are late. 9 messages are waiting, the oldest for 2m. Relays relay-1, relay-2 are running.",
		"bad paused paused: paused by anna 2h ago. 3 messages will wait until you resume it. The oldest has been waiting for 1h.",
		"bad failed failing: 1 message failed. Failed messages are kept, but are not retried automatically. Error: no such queue",
		"bad failed holding: 2 messages failed, and block their keys. 31 messages of those keys will wait until you act. Other keys are not affected. Failed messages are kept, but are not retried automatically. Error: too large",
		"bad unrouted : no route subscribes to topic lost. 2 messages are unsent, the newest enqueued 1m ago.",
		"note slot : a slot keeps much",
		"note orphaned idle: no relay is running for it. No messages are waiting.",
		"note retrying waiting: 1 message is waiting to be retried after an error. More than 2 messages are blocked",
		"note retrying trying: more than 5 messages are being retried after an error. 2 messages are blocked",
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if n := len(s.Findings(3 * time.Minute)); n != len(want)-1 {
		t.Errorf("with more patience: %d findings", n)
	}
}

// However messages come to stand still, somebody who runs status --check hears of it
// once that is longer than messages may wait, and not before.
func TestNothingStandsStillUnheard(t *testing.T) {
	const maxAge = 5 * time.Minute
	at := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	served, shard := []admin.ShardStatus{{Owner: "relay-1"}}, 0
	parked := func(s outbox.State, since time.Time) []admin.StateCount {
		return []admin.StateCount{{State: s, Count: 1, Oldest: since}}
	}
	for name, route := range map[string]func(since time.Time) admin.RouteStatus{
		"a forgotten pause": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Paused: true, PausedAt: since, OldestPending: since, Pending: 1}
		},
		"a forgotten pause, and only messages that were set aside": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Paused: true, PausedAt: since, Parked: parked(outbox.StateScheduled, since)}
		},
		"a relay that does not say why": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, OldestPending: since, Pending: 1}
		},
		"a destination that is away": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, Troubles: []storage.Trouble{{Class: "unavailable", Since: since}}}
		},
		"a destination that is away, and messages that wait for longer": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, OldestPending: since, Troubles: []storage.Trouble{{Class: "unavailable", Since: at}}}
		},
		"a relay that gets no lease": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Troubles: []storage.Trouble{{Class: "store", Shard: &shard, Since: since}}}
		},
		"every message is refused": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, Parked: parked(outbox.StateRetrying, since)}
		},
		"a shard that hands out nothing that was set aside": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, OldestDue: since, Parked: parked(outbox.StateScheduled, at)}
		},
		"followers that nobody sends": func(since time.Time) admin.RouteStatus {
			return admin.RouteStatus{Shards: served, Parked: parked(outbox.StateBlocked, since)}
		},
	} {
		for ago, want := range map[time.Duration]bool{maxAge - time.Second: false, maxAge + time.Second: true} {
			s := admin.Status{At: at, Routes: []admin.RouteStatus{route(at.Add(-ago))}}
			if got := slices.ContainsFunc(s.Findings(maxAge), func(f admin.Finding) bool { return f.Bad }); got != want {
				t.Errorf("%s, for %v: bad is %v, want %v: %+v", name, ago, got, want, s.Findings(maxAge))
			}
		}
	}
}

// What relays report about one destination makes one line, and so do many destinations.
func TestFindingsOfTroubles(t *testing.T) {
	at := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	away := func(relay, destination string, ago time.Duration, alarm bool) storage.Trouble {
		return storage.Trouble{Relay: relay, Destination: destination, Class: "unavailable", Alarm: alarm, Error: "refused by " + destination, Since: at.Add(-ago), LastAt: at, Count: 2}
	}
	first, second := 1, 2
	const idle = "No messages are waiting. Waiting messages are kept, unless their expiry time passes. "
	for want, troubles := range map[string][]storage.Trouble{
		"note away: the destination sqs://a has been unavailable for at least 9s. " + idle + "Relay one keeps probing, and 4 probes have failed. Error: refused by sqs://a": {
			away("one", "sqs://a", 3*time.Second, false), away("two", "sqs://a", 9*time.Second, false)},
		"bad away: the destination has been unavailable for at least 1s (action needed). " + idle + "Relay one keeps probing, and 2 probes have failed. Error: refused by ": {away("one", "", time.Second, true)},
		"bad away: 4 destinations are unavailable, d for at least 2m. " + idle + "Relay one keeps probing, and 2 probes have failed. Error: refused by d": {
			away("one", "a", 3*time.Second, false), away("one", "b", 3*time.Second, false), away("one", "c", 3*time.Second, false), away("one", "d", 2*time.Minute, false)},
		"bad away: at least 90 destinations are unavailable, d for at least 2m. " + idle + "Relay two keeps probing, and 2 probes have failed. Error: refused by d": {
			{Relay: "one", Destination: "a", Class: "unavailable", Since: at, Total: 90},
			away("two", "b", 3*time.Second, false), away("two", "c", 3*time.Second, false), away("two", "d", 2*time.Minute, false)},
		"note stopped: a database error has stalled shards 1, 2 for at least 9s. " + idle + "Relay one cannot send the messages in that part of the outbox. Error: denied": {
			{Relay: "one", Class: "store", Shard: &first, Since: at.Add(-time.Second)}, {Relay: "one", Class: "store", Shard: &second, Since: at.Add(-9 * time.Second), Error: "denied"}},
		"": {{Class: "retryable", Since: at.Add(-time.Hour)}}, // such messages have a Finding
	} {
		s := admin.Status{At: at, Routes: []admin.RouteStatus{{Troubles: troubles}}}
		var got []string
		for _, f := range s.Findings(0) {
			got = append(got, map[bool]string{true: "bad ", false: "note "}[f.Bad]+string(f.Kind)+": "+f.Text)
		}
		if strings.Join(got, "\n") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPlaces(t *testing.T) {
	if p, err := admin.ParsePlace("2/4711"); err != nil || p != (admin.Place{Shard: 2, Seq: 4711}) || p.String() != "2/4711" {
		t.Errorf("%v, %v", p, err)
	}
	for _, text := range []string{"", "/", "2", "2/", "/1", "2/0", "-1/1", "2/-1", "2/1/1", "a/1", "2/9223372036854775808", "99999/1"} {
		if p, err := admin.ParsePlace(text); err == nil {
			t.Errorf("%q is taken for %v", text, p)
		}
	}
}

// stands is a store with these messages, of which it changes what it is told to.
type stands struct {
	asked
	items   []admin.Item
	changes []admin.Operation
}

func (s *stands) Scan(context.Context, admin.Scan) (admin.Window, error) {
	return admin.Window{Items: s.items, Looked: len(s.items)}, nil
}

func (s *stands) Change(_ context.Context, op admin.Operation, _ *admin.Entry) ([]int64, error) {
	s.changes = append(s.changes, op)
	return op.Seqs, nil
}

// A dry run promises no more than the action can do: a pending message that only
// stands in the log cannot be retried.
func TestRetryLeavesWhatOnlyTheLogHas(t *testing.T) {
	item := func(seq int64, changed time.Time) admin.Item {
		return admin.Item{Ref: admin.Ref{Route: "r", Place: admin.Place{Seq: seq}}, Standing: admin.Standing{State: outbox.StatePending, ChangedAt: changed}}
	}
	for _, dry := range []bool{true, false} {
		store := &stands{items: []admin.Item{item(1, time.Time{}), item(2, time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC))}}
		left := map[int64]string{}
		result, err := admin.New(store).Act(t.Context(), admin.Request{
			Action: admin.Retry, Filter: admin.Filter{Route: "r", States: []outbox.State{outbox.StatePending}}, DryRun: dry,
			Each: func(m admin.Touched) { left[m.Seq] = m.Left },
		})
		if err != nil || result.Matched != 1 {
			t.Errorf("dry run %v: %+v, %v", dry, result, err)
		}
		if !strings.Contains(left[1], "without a retry") || left[2] != "" {
			t.Errorf("dry run %v: left alone: %v", dry, left)
		}
		if !dry && (len(store.changes) != 1 || len(store.changes[0].Seqs) != 1 || store.changes[0].Seqs[0] != 2) {
			t.Errorf("changed: %+v", store.changes)
		}
	}
}

// asked is a store that notes what it is asked.
type asked struct {
	admin.Store
	now  time.Time
	scan admin.Scan
}

func (a *asked) Layout(context.Context) (admin.Layout, error) {
	return admin.Layout{Shards: 1, Routes: []string{"r"}, Now: a.now}, nil
}

func (a *asked) Scan(_ context.Context, s admin.Scan) (admin.Window, error) {
	a.scan = s
	return admin.Window{}, nil
}

// What is enqueued while an action is at work is not meant, however long that takes.
func TestActionsMeanWhatIsThereAlready(t *testing.T) {
	store := &asked{now: time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)}
	for _, until := range []time.Time{{}, store.now.Add(time.Hour)} {
		if _, err := admin.New(store).Act(t.Context(), admin.Request{Action: admin.Replay, Filter: admin.Filter{Route: "r", Until: until}}); err != nil {
			t.Fatal(err)
		}
		if !store.scan.Filter.Until.Equal(store.now) {
			t.Errorf("until %v: it means what is there until %v", until, store.scan.Filter.Until)
		}
	}
	before := store.now.Add(-time.Hour)
	if _, err := admin.New(store).Act(t.Context(), admin.Request{Action: admin.Replay, Filter: admin.Filter{Route: "r", Until: before}}); err != nil || !store.scan.Filter.Until.Equal(before) {
		t.Errorf("%v, until %v", err, store.scan.Filter.Until)
	}
}
