package stored

import (
	"fmt"
	"strings"
)

// A relay that releases a shard during a call parks the call's messages, with one of these texts as their error;
// see storage.Lease. They are a stored format: never change them. The stores put them into SQL literals.
const (
	// LeftCall begins each text. While such a row is not due, its call may be running.
	LeftCall = "its shard was released during its call, which "

	// CallSucceeded makes the shard's holder settle the message as sent.
	CallSucceeded = LeftCall + "then succeeded"
	// CallCutOff is for a call that outlasted the drain.
	CallCutOff = LeftCall + "was cut off by a stop"
	// CallUndecided is for a call that says nothing about the message, such as a failed batch.
	CallUndecided = LeftCall + "ended without a result for this message"

	// UnleasedCall begins the text of version 0.6.0, whose calls hold no lease. The relay's quoted name follows.
	UnleasedCall = "its handler was still running when relay "
)

const (
	beforeNonce  = " (handover "
	markerFormat = LeftCall + "continued in relay %q" + beforeNonce + "%s after %d crashes)"
)

// CallMarker returns the text for the running calls of one handover. No other handover may have the same nonce.
// crashes is how many crashes in a row these calls may have caused before.
func CallMarker(relay, nonce string, crashes int) string {
	return fmt.Sprintf(markerFormat, relay, nonce, crashes)
}

// CrashesOf returns the count in a CallMarker.
func CrashesOf(text string) (crashes int, isMarker bool) {
	if !IsLeftCall(text) { // most texts are empty, and scanning is slow
		return 0, false
	}
	_, err := fmt.Sscanf(text, markerFormat, new(string), new(string), &crashes)
	return crashes, err == nil
}

// WithoutNonce returns a text that begins with LeftCall as people should see it.
func WithoutNonce(text string) string {
	text, _, _ = strings.Cut(text, beforeNonce)
	return text
}

// IsLeftCall reports whether an error text begins with LeftCall.
func IsLeftCall(text string) bool { return strings.HasPrefix(text, LeftCall) }
