package stored

import "regexp"

// A message's error is stored as text, also by released relays. So the words in this file are a stored
// format: never change them.

// Snoozed is part of the error of outbox.Snooze, whose package imports no internal one.
const Snoozed = "snoozed for "

// PartlyCommitted is part of the error of a handler that has committed its inbox record without all of its work.
// The packages for Node.js and Python have the same words.
const PartlyCommitted = "a retry will skip it"

// NoFunction is part of the error for a message whose event type a handler neither takes nor ignores. The topic, the type
// and the advice follow it.
const NoFunction = "the handler has no function for"

// Relays store these in place of an error, for messages that they have postponed.
const (
	Waits             = "waits for " // begins all of them
	WaitsForTurn      = Waits + "its turn"
	WaitsInBacklog    = WaitsForTurn + " in a large backlog"
	WaitsAmongRefused = WaitsForTurn + " among refused messages; the destination's last error: "
	// WaitsForDestination is followed by a name, and then by IsSlow, or by BeforeError and an error.
	WaitsForDestination = Waits + "destination "
	IsSlow              = ", which is slow"
	BeforeError         = ": "
)

// Answered comes before the HTTP status in a webhook's error.
const Answered = " answered "

const receiverAnswered = "the receiver" + Answered

// WebhookAnswer returns the error text for the answer of a webhook's receiver. status is like "404 Not Found".
// body may be empty.
func WebhookAnswer(status, body string) string {
	if body == "" {
		return receiverAnswered + status
	}
	return receiverAnswered + status + ": " + body
}

// WebhookRedirect is like WebhookAnswer, for an answer that names another location.
func WebhookRedirect(status, location string) string {
	return receiverAnswered + status + ", to " + location
}

var (
	// receiversWords matches from the status on, if a body or a location follows it.
	receiversWords = regexp.MustCompile(`(?s)(` + receiverAnswered + `\d+[^:,;]*)(: |, to ).*`)
	// whoAndAnswer finds who has answered, and the answer from its status on.
	whoAndAnswer = regexp.MustCompile(`(?s)^(.*?)(?:: )?` + receiverAnswered + `(\d{3} .*)$`)
)

// HideReceiversWords removes the body of a WebhookAnswer or the location of a WebhookRedirect from an error,
// with all that follows. The status stays.
func HideReceiversWords(err string) string {
	return receiversWords.ReplaceAllString(err, "$1: (hidden)")
}

// CutWebhookAnswer divides an error that has a WebhookAnswer or a WebhookRedirect into the text before it, and the text from its
// status on.
func CutWebhookAnswer(err string) (before, answer string, found bool) {
	parts := whoAndAnswer.FindStringSubmatch(err)
	if parts == nil {
		return "", "", false
	}
	return parts[1], parts[2], true
}
