//go:build unix

package contract

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// givenUpWith returns the message with steps for its give-up function.
func givenUpWith(m outbox.Message, steps ...step) outbox.Message {
	var p payload
	if err := json.Unmarshal(m.Payload, &p); err != nil {
		panic(err)
	}
	p.GiveUp = steps
	m.Payload = must(json.Marshal(p))
	return m
}

// doomed returns the number 0 of a key. Its handler takes the steps after an insert that must be rolled back, and its
// give-up function inserts.
func (db *database) doomed(handler, key string, steps ...step) outbox.Message {
	steps = slices.Concat([]step{db.kind.doomedInsert()}, steps)
	return givenUpWith(message(handler, key, steps...), insert)
}

// story returns the effects of a handler and its give-up function on a key, in their order: "0, gave up 1, 2".
func (db *database) story(handler, key string) string {
	db.t.Helper()
	const query = "SELECT handler, n FROM effects WHERE handler IN ('%s', '%s') AND k = '%s' ORDER BY position"
	rows, err := db.Query(fmt.Sprintf(query, handler, giveUpOf(handler), key))
	check(db.t, err)
	defer rows.Close()
	var effects []string
	for rows.Next() {
		var function, effect string
		check(db.t, rows.Scan(&function, &effect))
		if function != handler {
			effect = "gave up " + effect
		}
		effects = append(effects, effect)
	}
	check(db.t, rows.Err())
	return strings.Join(effects, ", ")
}

func (db *database) awaitStory(handler, key, want string) {
	db.t.Helper()
	eventually(db.t, fmt.Sprintf("the effects of %s on the key %s", handler, key), func() error {
		got := db.story(handler, key)
		if !strings.HasPrefix(want, got) { // waiting cannot help
			db.t.Fatalf("the effects of %s on the key %s are %q, want %q", handler, key, got, want)
		}
		return programs.Unless(got == want, "got %q, want %q", got, want)
	})
}

// doomedMessage is a message from database.doomed, with what must happen to it. Its key must have a follower.
type doomedMessage struct {
	outbox.Message
	attempts int    // that its handler makes
	reason   string // a part of the error, in lower case
}

// awaitGivenUp checks that the handler has made its attempts, then the give-up function has run once, and then the key
// has gone on. Any of the workers may have made a call.
func (m doomedMessage) awaitGivenUp(db *database, workers ...*worker) {
	t := db.t
	t.Helper()
	db.awaitStory(m.Topic, m.Key, "gave up 0, 1")
	expectGiveUpCall(m.Message, 0, m.attempts+1, failure{outbox.StateFailed, m.reason}, workers...)
	var attempts, want []int
	for _, w := range workers {
		attempts = append(attempts, w.attemptsAlone(m.Topic, m.Key, 0)...)
	}
	for n := range m.attempts {
		want = append(want, n+1)
	}
	if !slices.Equal(attempts, want) {
		t.Errorf("the handler of %s ran alone in the attempts %v, want %v", m.Key, attempts, want)
	}
}

// expectGiveUpCall checks the only call of the give-up function for the message with the number n.
func expectGiveUpCall(m outbox.Message, n, attempt int, want failure, workers ...*worker) {
	t := workers[0].t
	t.Helper()
	var calls []receipt
	eventually(t, "the receipt of the give-up function for "+m.Key, func() error {
		calls = nil
		for _, w := range workers {
			calls = append(calls, w.receiptsOf(giveUpOf(m.Topic), m.Key, n)...)
		}
		return programs.Unless(len(calls) > 0, "there is none")
	})
	got := calls[0]
	if len(calls) != 1 || got.ID != m.ID.String() || got.Among != 1 || got.Attempt != attempt || !got.LastAttempt || !got.Failure.matches(want) {
		t.Errorf("the give-up function got %+v, want one call, alone, in the last attempt %d, with %+v", calls, attempt, want)
	}
}

// matches reports whether f has the state, and the error is part of its own. Drivers differ in capitals.
func (f failure) matches(want failure) bool {
	return f.State == want.State && strings.Contains(strings.ToLower(f.Error), want.Error)
}

// expectNotGivenUp checks that the give-up function has got no message of the key.
func (w *worker) expectNotGivenUp(m outbox.Message) {
	w.t.Helper()
	w.expectEvents(0, "started "+giveUpOf(m.Topic)+" "+m.Key)
}

// start returns when the handler runs the message alone, and its follower is enqueued.
func (m doomedMessage) start(db *database, w *worker) {
	db.t.Helper()
	db.enqueue(m.Message)
	w.awaitEvents(1, "started "+m.Topic+" "+m.Key)
	enqueueFollowers(db, m.Message)
}
