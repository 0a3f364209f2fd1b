//go:build unix

package contract

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/postrider/postrider/outbox"
)

const (
	paid     = "order.paid"
	viewed   = "order.viewed"   // declared, but no handler takes it
	refunded = "order.refunded" // only the new version knows it
)

// version returns a worker whose handler has a function for the messages without a type, and one for
// each of the events.
func version(events ...string) description {
	d := description{Events: append([]string{viewed}, events...)}
	for _, event := range append([]string{""}, events...) {
		d.Handlers = append(d.Handlers, handler{
			Name: "billing", Topic: "orders", Event: event,
			Concurrency: 4, MaxAttempts: 10_000, RetryMS: 500,
		})
	}
	return d
}

// newEvent returns a message of a producer that has added a field to the payload.
func newEvent(eventType, key string, n int) outbox.Message {
	m := message("orders", key)
	m.Type = eventType
	m.Payload = must(json.Marshal(struct {
		payload
		Coupon map[string]any `json:"coupon"`
	}{payload{n, []step{insert}}, map[string]any{"code": "SPRING", "percent": 10}}))
	return m
}

func TestProducerAheadOfItsHandlersLosesNothing(t *testing.T) {
	each(t, everyVariant.except("it has no event types", untyped, task), func(t *testing.T, v variant) {
		const skipped = -1 // the number of a message that must have no effect
		db := v.postgres(t)
		var known []outbox.Message
		for n := range 6 * scale() {
			known = append(known, newEvent([]string{"", paid, paid}[n%3], "known", n))
		}
		known = amid(known, []outbox.Message{newEvent(viewed, "known", skipped)})
		ahead := []outbox.Message{newEvent("", "ahead", 0), newEvent(refunded, "ahead", 1), newEvent(paid, "ahead", 2)}
		db.enqueue(amid(known, ahead)...)

		old := v.start(db, version(paid))
		db.awaitSent("billing", len(known)+1)
		db.await(1, fmt.Sprintf(`SELECT count(*) FROM @messages
			WHERE state = 'retrying' AND attempts > 1 AND error LIKE '%%%s%%'`, refunded))
		db.expectNumbers("billing", "ahead", "0")

		updated := v.start(db, version(paid, refunded))
		updated.awaitReady()
		old.terminate()
		if code := old.exitCode(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		db.awaitSent("billing", len(known)+len(ahead))
		db.expectTotal("billing", len(known)-1+len(ahead))
		for _, r := range append(old.receipts("billing"), updated.receipts("billing")...) {
			if r.Type != r.Event {
				t.Errorf("a function got a message of another type: %+v", r)
			}
		}
		db.expectEffectsInOrder()
		old.expectEvents(0, "empty batch")
	})
}
