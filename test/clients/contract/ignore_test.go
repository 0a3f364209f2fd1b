//go:build unix

package contract

import (
	"fmt"
	"slices"
	"testing"

	"github.com/postrider/postrider/outbox"
)

// The parts in this file run in TestDeployThatAddsAFunctionLosesNothing, before and after its deploy.
var (
	ignoringHandlers = []handler{
		// The two lists are united. Each type in them that has a function is still handled.
		{Name: "listed", Event: paid, Ignore: []string{viewed, refunded}},
		{Name: "listed", Event: refunded, Ignore: []string{"", paid}},
		{Name: "starred", Event: paid, Ignore: []string{"*"}},
		{Name: "starred", Topic: "reviews", Event: paid},
	}
	noLongerIgnoringHandlers = slices.Concat(ignoringHandlers, []handler{
		{Name: "listed", Event: viewed},
		{Name: "starred", Event: viewed},
		{Name: "starred", Topic: "reviews"},
	})
)

func testIgnoredTypes(t *testing.T, db *database, w *worker) {
	for name, types := range map[string][]string{
		"listed":  {viewed, paid, viewed, "", refunded},
		"starred": {viewed, paid, viewed, "order.undeclared", paid, ""},
	} {
		var msgs []outbox.Message
		for n, eventType := range types {
			msgs = append(msgs, newEvent(name, eventType, "a", n))
		}
		unreadable := newEvent(name, "", "b", noEffect) // nothing decodes an ignored message
		unreadable.Payload = []byte("{")
		db.enqueue(append(msgs, unreadable)...)
		db.awaitStory(name, "a", "1, 4")
	}
	db.awaitAllSent()
	for _, name := range []string{"listed", "starred"} {
		check(t, db.has(2, fmt.Sprintf("SELECT count(*) FROM @inbox WHERE consumer = '%s'", name)))
		if got := w.receipts(name); len(got) != 2 {
			t.Errorf("the handler %s got %+v, want 2 messages", name, got)
		}
	}
}

// Every other message is ignored, so a call with two messages has had an ignored one between them.
func testIgnoredTypesInsideBatches(t *testing.T, db *database, w *worker) {
	const pairs = 20
	var msgs []outbox.Message
	for n := range pairs {
		msgs = append(msgs, newEvent("starred", paid, "mixed", n), newEvent("starred", refunded, "mixed", noEffect))
	}
	db.enqueue(msgs...)
	db.awaitAllSent()
	check(t, db.has(pairs, "SELECT count(*) FROM effects WHERE k = 'mixed'"))
	check(t, db.has(2+pairs, "SELECT count(*) FROM @inbox WHERE consumer = 'starred'"))
	if !slices.ContainsFunc(w.receipts("starred"), func(r receipt) bool { return r.Among > 1 }) {
		t.Error("no message was in a batch with others")
	}
}

func testIgnoreBelongsToItsTopic(_ *testing.T, db *database, w *worker) {
	review := newEvent("reviews", "", "review", 0)
	db.enqueue(review)
	expectNoFunction(db, w, "starred", review, `topic "reviews" without a type`)
}

func testReplayReachesIgnoredMessages(_ *testing.T, db *database, _ *worker) {
	db.awaitStory("starred", "review", "0")
	for _, name := range []string{"listed", "starred"} {
		db.replay(name)
		db.awaitStory(name, "a", "1, 4, 0, 2")
	}
}
