package clean

import "strings"

// HiddenError replaces a handler's error in a readiness check, because the error may quote a payload.
const HiddenError = "(hidden; see the log)"

// HideCause replaces the error in a text of the form "reason: error" by HiddenError.
func HideCause(text string) string {
	if reason, _, found := strings.Cut(text, ": "); found {
		return reason + ": " + HiddenError
	}
	return text
}
