package cli

import (
	"fmt"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

var routeThatHolds = storage.Claim{Route: "hold", Topics: []string{"h"}, Hold: true}

// blockedKey returns a message in the state head, and the messages that it blocks.
func blockedKey(key string, head outbox.State, blocked int) []outbox.Message {
	msgs := []outbox.Message{{Topic: "h", Key: key, Type: string(head)}}
	for range blocked {
		msgs = append(msgs, outbox.Message{Topic: "h", Key: key, Type: "sent"})
	}
	return msgs
}

func TestDiscardSaysWhatItFrees(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill(append(blockedKey("a", outbox.StateFailed, 2), blockedKey("b", outbox.StateRetrying, 3)...), routeThatHolds)
		const first, instead = "sends before any replacement", "first discard the later unsent messages of its key"
		o.run(0, "discard 0/1 --dry-run", "would change 1 message, and free 2 blocked messages", first, instead)
		o.contains(o.atTerminal("discard --route hold --state failed,retrying", "n", nil), "discard 2 messages, and free 5 blocked messages?", first, instead)
		for filter, want := range map[string]int64{"0/1 0/2": 1, "0/2": 0, "0/4": 3, "--key a": 0, "--route hold --state blocked": 0} {
			if got := o.json("discard --dry-run " + filter).Behind; got != want {
				t.Errorf("discard %s frees %d, want %d", filter, got, want)
			}
		}
		o.run(0, "discard 0/1", "changed 1 message, and freed 2 blocked messages", first)
	})
}

// The last key has its head in one transaction of the discard, and its blocked messages in the next.
func TestLargeDiscardFreesOnlyWhatItLeaves(t *testing.T) {
	o := sqliteOutbox(t)
	var msgs []outbox.Message
	for i := range admin.MaxOperation / 3 {
		msgs = append(msgs, blockedKey(fmt.Sprint("k", i), outbox.StateFailed, 2)...)
	}
	o.fill(append(msgs, blockedKey("last", outbox.StateFailed, 2)...), routeThatHolds)
	o.run(0, "discard --route hold --state failed --dry-run", "would change 334 messages, and free 668 blocked messages")
	for _, flag := range []string{"--dry-run", "--yes"} {
		if got := o.json("discard --route hold " + flag); got.Matched != 1002 || got.Behind != 0 {
			t.Errorf("%s: matched %d and freed %d, want 1002 and 0", flag, got.Matched, got.Behind)
		}
	}
}

func TestEraseSaysThatAHeldKeyContinues(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill(blockedKey("a", outbox.StateFailed, 1), routeThatHolds)
	for _, flag := range []string{"--dry-run", "--yes"} {
		o.run(0, "erase 0/1 "+flag, "Later messages of the same keys are sent without the erased ones")
	}
}
