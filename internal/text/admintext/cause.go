package admintext

import (
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
)

// Cause returns why a message is unsent. That is its last error, unless an operator has retried it since,
// or a relay has stored a marker in place of an error.
func Cause(s admin.Standing) string {
	switch {
	case s.Queued:
		return (&admin.Group{Queued: true}).Title()
	case s.Error == coverage.DroppedError:
		return ReasonFirst(s.Error)
	case !strings.HasPrefix(s.Error, waitMarker) || s.Class != "":
		return s.Error
	case s.State == outbox.StatePending, s.State == outbox.StateBlocked:
		return waitingFor(s.Error)
	}
	return "was " + waitingFor(s.Error) // until it expired or was discarded
}

// Reason is Cause for a narrow column: an error begins with its reason, such as the HTTP status.
func Reason(s admin.Standing) string { return ReasonFirst(Cause(s)) }

// ReasonFirst returns an error with its reason first, as the groups of failures show it.
func ReasonFirst(err string) string { return (&admin.Group{Error: err}).Title() }

// Class returns the word for an error's class. People would read "retryable" as a promise of another
// attempt, also beside a message that has used up its attempts.
func Class(class string) string {
	if class == outbox.ClassRetryable.String() {
		return "temporary"
	}
	return class
}

// Relays store these texts for messages that they have postponed. See aside.Reason in package relay.
const (
	waitMarker        = "waits for "
	backlogMarker     = waitMarker + "its turn in a large backlog"
	suspectMarker     = waitMarker + "its turn among refused messages; the destination's last error: "
	destinationMarker = waitMarker + "destination "
	slowMarker        = ", which is slow"
)

// waitingFor translates the marker of a postponed message.
func waitingFor(marker string) string {
	if marker == backlogMarker {
		return "waiting in a large backlog (not an error)"
	}
	if lastError, ok := strings.CutPrefix(marker, suspectMarker); ok {
		return "waiting while the destination rejects messages: " + ReasonFirst(lastError)
	}
	if rest, ok := strings.CutPrefix(marker, destinationMarker); ok {
		if name, lastError, isOutage := strings.Cut(rest, ": "); isOutage {
			return "waiting until " + strings.TrimSpace("destination "+name) + " is available: " + ReasonFirst(lastError)
		}
		return "waiting for the slow destination " + strings.TrimSuffix(rest, slowMarker) + " (not an error)"
	}
	return "waiting for " + strings.TrimPrefix(marker, waitMarker)
}
