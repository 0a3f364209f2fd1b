package adminview

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/outbox"
)

func TestCauseTranslatesStoredMarkers(t *testing.T) {
	pending := func(marker string) admin.Standing { return admin.Standing{State: outbox.StatePending, Error: marker} }
	for want, s := range map[string]admin.Standing{
		"waiting in a large backlog (not an error)":                         pending("waits for its turn in a large backlog"),
		"waiting while the destination rejects messages: too large":         pending("waits for its turn among refused messages; the destination's last error: too large"),
		"waiting until destination orders is available: dial: no such host": pending("waits for destination orders: dial: no such host"),
		"waiting until destination is available: timeout":                   pending("waits for destination : timeout"),
		"waiting for the slow destination orders (not an error)":            pending("waits for destination orders, which is slow"),
		"was waiting in a large backlog (not an error)":                     {State: outbox.StateExpired, Error: "waits for its turn in a large backlog"},
		"its topic was removed from the route before it was sent":           {State: outbox.StateFailed, Error: coverage.DroppedError},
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
		"waiting until destination shop is available: " + reason: {State: outbox.StatePending, Error: "waits for destination shop: " + err},
	} {
		if got := Reason(s); got != want {
			t.Errorf("%q is shown as %q, want %q", s.Error, got, want)
		}
	}
}
