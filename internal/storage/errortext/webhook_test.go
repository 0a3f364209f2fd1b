package errortext

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

// The stored texts are those of released relays.
func TestAnswersAreReadAsTheyAreWritten(t *testing.T) {
	const who = "webhookbroker: https://shop/hooks"
	for _, c := range []struct{ written, stored, hidden string }{
		{WebhookAnswer("400 Bad Request", `"no: anna"`), `400 Bad Request: "no: anna"`, "400 Bad Request: (hidden)"},
		{WebhookRedirect("302 Found", `"https://shop/anna"`), `302 Found, to "https://shop/anna"`, "302 Found: (hidden)"},
		{WebhookAnswer("404 Not Found", ""), "404 Not Found", "404 Not Found"},
	} {
		const start = who + ": the receiver answered "
		err := who + ": " + c.written
		if err != start+c.stored {
			t.Errorf("the format has changed: %s", err)
		}
		if got := HideReceiversWords(err); got != start+c.hidden {
			t.Errorf("%s is hidden as %s", err, got)
		}
		if before, answer, found := cutWebhookAnswer(err); !found || before != who || answer != c.stored {
			t.Errorf("%s is cut into %q and %q", err, before, answer)
		}
	}
}

func TestASnoozeIsRecognized(t *testing.T) {
	if err := outbox.Snooze(time.Minute, nil).Error(); !strings.Contains(err, snoozed) {
		t.Error(err)
	}
}
