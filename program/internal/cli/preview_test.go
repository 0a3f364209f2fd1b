package cli

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// On an idle outbox, an action changes exactly the messages that its dry run counted.
func TestActionsMatchTheirDryRuns(t *testing.T) {
	seed := testsize.Seed(t)
	for round := range testsize.Pick(1, 4) {
		onAllDatabases(t, func(t *testing.T, db string) {
			r := testsize.Rand(seed, fmt.Sprint(t.Name(), round))
			o := newIdleOutbox(t, db, 2)
			o.fill(randomMessages(r, 60), routeR, storage.Claim{Route: "hold", Topics: []string{"t.a", "h"}, Hold: true})
			o.fill(randomMessages(r, 15))
			first := o.snapshot("")
			state := first
			for range testsize.Pick(30, 60) {
				if r.IntN(8) == 0 {
					state = o.checkErase(fmt.Sprintf(" --key-prefix k%d ", r.IntN(10))+randomFilter(r), r.IntN(2) == 0, state)
				} else {
					state = o.checkAction(randomAction(r), state)
				}
			}
			if reflect.DeepEqual(first, state) {
				t.Error("no action changed anything")
			}
		})
	}
}

// Two failed messages hold one key, and a third waits behind both.
func TestReleaseCountsAKeysBlockedMessagesOnce(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{
			{Topic: "h", Key: "k", Type: "failed"},
			{Topic: "h", Key: "other", Type: "sent"},
			{Topic: "h", Key: "k", Type: "failed", Expires: past},
			{Topic: "h", Key: "k", Type: "sent"},
		}, storage.Claim{Route: "hold", Topics: []string{"h"}, Hold: true})
		for _, flag := range []string{"--dry-run", "--yes"} {
			if got := o.json("release 0/1 0/3 " + flag); got.Matched != 2 || got.Behind != 1 {
				t.Errorf("%s: matched %d with %d behind them, want 2 and 1", flag, got.Matched, got.Behind)
			}
		}
	})
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomMessages(r *rand.Rand, n int) (msgs []outbox.Message) {
	for range n {
		m := outbox.Message{
			Topic: oneOf(r, "t.a", "t.a", "t.b", "h", "lost"), Key: fmt.Sprint("k", r.IntN(20)), Payload: []byte(oneOf(r, `"anna"`, `"bob"`)),
			Type: oneOf(r, "sent", "sent", "failed", "failed", "retrying", "scheduled", "expired"),
		}
		if m.Type == "scheduled" {
			m.NotBefore = future
		} else if m.Type == "expired" || r.IntN(5) == 0 {
			m.Expires = past
		}
		msgs = append(msgs, m)
	}
	return msgs
}

func randomFilter(r *rand.Rand) string {
	return oneOf(r, "--topic t.*", "--topic t.b,h,lost", "--payload ANNA", "--type failed", "--since 1d", fmt.Sprint("--key k", r.IntN(20)))
}

func randomAction(r *rand.Rand) string {
	action := oneOf(r, admin.Retry, admin.Retry, admin.Release, admin.Discard, admin.Replay)
	line := string(action) + oneOf(r, "", " --route r", " --route hold")
	switch action {
	case admin.Retry:
		line += oneOf(r, "", " --now", " --include-expired")
	case admin.Replay: // unrouted messages need a route
		line = "replay --route " + oneOf(r, "r", "hold") + oneOf(r, "", " --include-expired")
	}
	switch r.IntN(3) {
	case 0:
		for range 8 {
			line += fmt.Sprintf(" %d/%d", r.IntN(2), 1+r.IntN(40))
		}
		return line + " 0/1 1/1"
	case 1:
		line += fmt.Sprintf(" --state %s,%s", oneOf(r, action.Takes()...), oneOf(r, action.Takes()...))
	}
	return line + " " + randomFilter(r)
}

type outboxState map[admin.Ref]admin.Item

func (o idleOutbox) snapshot(filter string) outboxState {
	line, all := "list --preview --limit 1000 --state unrouted", outboxState{}
	for _, state := range admin.States {
		line += "," + string(state)
	}
	for _, m := range o.json(line + filter).Messages {
		all[m.Ref] = m.Item
	}
	return all
}

func (o idleOutbox) checkAction(line string, before outboxState) (after outboxState) {
	dry, done := o.json(line+" --dry-run"), o.json(line+" --yes")
	counted, states := map[admin.Ref]bool{}, map[outbox.State]int64{}
	for _, m := range dry.Messages {
		if m.Left == "" {
			counted[m.Ref] = true
			states[before[m.Ref].State]++
		}
	}
	if dry.Matched != int64(len(counted)) || done.Changed != dry.Matched || done.Behind != dry.Behind || done.SkippedExpired != dry.SkippedExpired ||
		!reflect.DeepEqual(dry.Counts, done.Counts) || !maps.Equal(states, dry.Counts.States) {
		o.Fatalf("%s: listed %v\ndry run %+v\nresult  %+v", line, states, dry.Result, done)
	}
	after = o.snapshot("")
	for ref, was := range before {
		is := after[ref]
		if was.State == outbox.StateBlocked { // it becomes due when its key opens
			is.DueAt, is.ChangedAt = was.DueAt, was.ChangedAt
		}
		if reflect.DeepEqual(was, is) == counted[ref] {
			o.Fatalf("%s: counted: %v\nbefore %+v\nafter  %+v", line, counted[ref], was, is)
		}
	}
	return after
}

// checkErase takes the expected messages from list.
func (o idleOutbox) checkErase(filter string, onlySent bool, before outboxState) (after outboxState) {
	want, listed := map[admin.Place]bool{}, o.snapshot(filter)
	for ref := range listed {
		want[ref.Place] = true
	}
	line := "erase --no-vacuum" + filter
	if onlySent {
		line += " --state sent"
		for ref, m := range listed {
			if m.State != outbox.StateSent {
				delete(want, ref.Place)
			}
		}
	}
	dry, done := o.json(line+" --dry-run"), o.json(line+" --yes")
	if dry.Matched != int64(len(want)) || done.Erased != dry.Matched || !reflect.DeepEqual(dry.Counts, done.Counts) || !reflect.DeepEqual(dry.Cleared, done.Cleared) {
		o.Fatalf("%s: listed %v\ndry run %+v\nresult  %+v", line, want, dry, done)
	}
	after = o.snapshot("")
	for ref, was := range before {
		if want[ref.Place] {
			was.Preview = "(erased)"
		}
		if after[ref].Preview != was.Preview {
			o.Fatalf("%s: %v has the payload %s, want %s", line, ref, after[ref].Preview, was.Preview)
		}
	}
	return after
}
