package errortext

import "regexp"

// Released relays have stored the words in this file: never change them.

// answered comes before the HTTP status in a webhook's error.
const answered = " answered "

const receiverAnswered = "the receiver" + answered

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

// cutWebhookAnswer divides an error that has a WebhookAnswer or a WebhookRedirect into the text before it, and the text from its
// status on.
func cutWebhookAnswer(err string) (before, answer string, found bool) {
	parts := whoAndAnswer.FindStringSubmatch(err)
	if parts == nil {
		return "", "", false
	}
	return parts[1], parts[2], true
}
