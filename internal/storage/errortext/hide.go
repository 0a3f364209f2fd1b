package errortext

import (
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
)

// Hidden replaces a text that could quote a payload or a header.
const Hidden = "(hidden)"

var (
	waitWords   = regexp.MustCompile(`^(?:` + waitsForTurn + `|` + waitsForDestination + `)[^:]*:? ?`)
	snoozeWords = regexp.MustCompile(snoozed + `[\d.hms]+:? ?`)
)

// HideError keeps only the part of an error that says what the relay does with the message. The rest may quote the
// payload, whatever the route's destination is today.
func HideError(reason waits.Reason, text string) string {
	if text == "" || reason.IsLeftCall() {
		return text
	}
	kept := ""
	switch reason {
	case waits.Topic, waits.TopicDropped:
		return sentence(waits.Wait{Reason: reason}, "")
	case waits.NoFunction: // a handler could write the rest
		return snoozeWords.FindString(text) + NoFunction + " " + Hidden
	case waits.Incomplete:
		return Hidden + "; " + PartlyCommitted
	case waits.Turn, waits.Outage:
		kept = waitWords.FindString(text)
	case waits.Snoozed:
		kept = snoozeWords.FindString(text)
	}
	if kept == text {
		return text
	}
	return kept + Hidden
}

// IsErased reports whether an erasure has replaced the error in a relay's report.
func IsErased(text string) bool { return text == stored.ErasedError }

// Contains reports whether an error has the words that an operator searches for, in any case.
func Contains(text, words string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(words))
}
