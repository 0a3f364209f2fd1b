//go:build unix

package contract

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/postrider/postrider/outbox"
)

// receipt is what a handler sees of a message. Before a handler takes any step, its worker prints
// "received" and a receipt as JSON for each message. A task sees no topic, no header, and not
// whether its attempt is the last.
type receipt struct {
	Handler     string `json:"handler"`
	Event       string `json:"event"` // for which the function was declared
	ID          string `json:"id"`
	Topic       string `json:"topic"`
	Key         string `json:"key"`
	Type        string `json:"type"`
	Tenant      string `json:"tenant"` // a header
	N           int    `json:"n"`
	At          string `json:"at"` // of a schedule's run
	Attempt     int    `json:"attempt"`
	LastAttempt bool   `json:"last_attempt"`
	EnqueuedMS  int64  `json:"enqueued_ms"` // since 1970
	Among       int    `json:"among"`       // how many messages the function got

	Failure failure `json:"failure"` // zero, except in a give-up function
}

type failure struct {
	State outbox.State `json:"state"`
	Error string       `json:"error"`
}

// receipts returns those of a handler, in their order.
func (w *worker) receipts(handler string) (found []receipt) {
	w.t.Helper()
	for _, line := range w.events.linesWith("received {") {
		var r receipt
		check(w.t, json.Unmarshal([]byte(strings.TrimPrefix(line, "received ")), &r))
		if r.Handler == handler {
			found = append(found, r)
		}
	}
	return found
}

// receiptsOf returns one for each time that the handler got the message with this key and number.
func (w *worker) receiptsOf(handler, key string, n int) []receipt {
	w.t.Helper()
	return slices.DeleteFunc(w.receipts(handler), func(r receipt) bool { return r.Key != key || r.N != n })
}

// attemptsAlone returns the attempts in which the handler got that message, and no other.
func (w *worker) attemptsAlone(handler, key string, n int) (attempts []int) {
	w.t.Helper()
	for _, r := range w.receiptsOf(handler, key, n) {
		if r.Among == 1 {
			attempts = append(attempts, r.Attempt)
		}
	}
	return attempts
}

// expectBatched checks that a message has been in a batch with others. Otherwise a scenario says
// nothing about batches. It checks nothing for a handler of another kind.
func (w *worker) expectBatched(name, key string, n int) {
	w.t.Helper()
	takesBatches := func(h handler) bool { return h.Name == name && h.Kind == batch }
	if !slices.ContainsFunc(w.description.Handlers, takesBatches) {
		return
	}
	if !slices.ContainsFunc(w.receiptsOf(name, key, n), func(r receipt) bool { return r.Among > 1 }) {
		w.t.Errorf("message %d of the key %s was never in a batch with others", n, key)
	}
}

// expectFirstAttempts checks that no message has spent an attempt, unless it is excused.
func (w *worker) expectFirstAttempts(handler string, excused ...string) {
	w.t.Helper()
	for _, r := range w.receipts(handler) {
		if r.Attempt != 1 && !slices.Contains(excused, r.ID) {
			w.t.Fatalf("a message has spent an attempt that it did not cause: %+v", r)
		}
	}
}
