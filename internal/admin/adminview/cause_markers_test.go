package adminview

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// waiting returns the standing of a message that a relay has parked with this wait.
func waiting(state outbox.State, reason waits.Reason, destination, lastError string) admin.Standing {
	row := errortext.Write(waits.Facts{Wait: waits.Wait{Reason: reason, For: destination}}, lastError)
	return admin.Standing{State: state, Error: row.Text(), Wait: row.Wait()}
}

func TestCauseSaysWhatAMessageWaitsFor(t *testing.T) {
	const pending = outbox.StatePending
	for want, s := range map[string]admin.Standing{
		"waiting in a large backlog (not an error)":                         waiting(pending, waits.Turn, "", ""),
		"waiting while the destination rejects messages: too large":         waiting(pending, waits.Turn, "", "too large"),
		"waiting until destination orders is available: dial: no such host": waiting(pending, waits.Outage, "orders", "dial: no such host"),
		"waiting until destination is available: timeout":                   waiting(pending, waits.Outage, "", "timeout"),
		"waiting for the slow destination orders (not an error)":            waiting(pending, waits.Turn, "orders", ""),
		"was waiting in a large backlog (not an error)":                     waiting(outbox.StateExpired, waits.Turn, "", ""),
		"its topic was removed from the route before it was sent":           waiting(outbox.StateFailed, waits.TopicDropped, "", ""),
		"waits for the invoice":                                             {State: outbox.StateRetrying, Class: "retryable", Error: "waits for the invoice"},
		"queued by an operator":                                             {State: outbox.StateRetrying, Queued: true, Error: "rejected"},
	} {
		if got := Cause(s); got != want {
			t.Errorf("%q is shown as %q, want %q", s.Error, got, want)
		}
	}
}

func TestReasonBeginsWithTheAnswerOfAWebhook(t *testing.T) {
	const err = "webhookbroker: http://shop/hooks: the receiver answered 503 Service Unavailable"
	const reason = "503 Service Unavailable, from http://shop/hooks"
	for want, s := range map[string]admin.Standing{
		reason: {State: outbox.StateFailed, Class: "retryable", Error: err},
		"waiting until destination shop is available: " + reason: waiting(outbox.StatePending, waits.Outage, "shop", err),
	} {
		if got := Reason(s); got != want {
			t.Errorf("%q is shown as %q, want %q", s.Error, got, want)
		}
	}
}
