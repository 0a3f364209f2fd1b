package errortext

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage/waits"
)

// Released relays write and compare all these texts: never change them. They stand in patterns of LIKE, so they have
// no quote, percent sign or underscore.

// These begin an error.
const (
	leftCall      = "its shard was released during its call, which "
	callSucceeded = leftCall + "then succeeded"
	callCutOff    = leftCall + "was cut off by a stop"
	callUndecided = leftCall + "ended without a result for this message"
	// unleasedCall is from version 0.6.0, whose calls hold no lease. The relay's quoted name follows.
	unleasedCall = "its handler was still running when relay "

	waitsForTurn = "waits for its turn"
	// waitsForDestination is followed by a name, and then by isSlow, or by beforeError and an error.
	waitsForDestination = "waits for destination "

	waitsForTopic = "waiting for a relay of this route that takes the topic"
	topicDropped  = "no relay of this route takes the topic any more: add the topic and retry, or discard"

	// givingUp is followed by the handler's quoted error, and then perhaps by beforeError and any other text.
	givingUp = "its give-up function is next, after the error "
)

// These continue one.
const (
	callRunning = leftCall + "continued in relay %q"
	ofHandover  = " (handover %s after %d crashes)"
	// thenGivingUp ends the sentence of a left call. 0.8.0 never writes it, so it shows that give_up_error is up to date.
	thenGivingUp = "; its give-up function is next"
	inBacklog    = " in a large backlog"
	amongRefused = " among refused messages; the destination's last error: "
	isSlow       = ", which is slow"
	beforeError  = ": "
)

// These can stand anywhere in an error.
const (
	// snoozed is part of the error of outbox.Snooze, whose package imports no internal one.
	snoozed = "snoozed for "
	// PartlyCommitted is part of the error of a handler that has committed halfway.
	PartlyCommitted = "a retry will skip it"
	// NoFunction begins the error for a message whose type a handler neither takes nor ignores.
	NoFunction = "the handler has no function for"
)

// sentence returns the words for a wait. lastError is the destination's, for waits.Turn and waits.Outage. For a reason
// without a sentence, it is the message's own, and sentence returns it.
func sentence(w waits.Wait, lastError string) string {
	switch w.Reason {
	case waits.Running:
		return fmt.Sprintf(callRunning+ofHandover, w.For, w.Call.Token, w.Call.Crashes)
	case waits.Succeeded:
		return callSucceeded
	case waits.CutOff:
		return callCutOff
	case waits.Undecided:
		return callUndecided
	case waits.Turn:
		return turnSentence(w.For, lastError)
	case waits.Outage:
		return waitsForDestination + w.For + beforeError + lastError
	case waits.Topic:
		return waitsForTopic
	case waits.TopicDropped:
		return topicDropped
	}
	return lastError
}

func turnSentence(destination, lastError string) string {
	switch {
	case destination != "":
		return waitsForDestination + destination + isSlow
	case lastError != "":
		return waitsForTurn + amongRefused + lastError
	}
	return waitsForTurn + inBacklog
}

// A text is escaped by writing the first space of a sentence as Go does in a string. No release then finds the
// sentence, and within the quotes of givingUp the text still means the same.
const escapedSpace = `\x20`

var (
	allOpenings = []string{leftCall, unleasedCall, waitsForTurn, waitsForDestination, waitsForTopic, topicDropped, givingUp}
	allPhrases  = []string{snoozed, PartlyCommitted, NoFunction}

	openings = anyOf(`^`, allOpenings, regexp.QuoteMeta)
	phrases  = anyOf(``, allPhrases, regexp.QuoteMeta)
	escaped  = anyOf(``, slices.Concat(allOpenings, allPhrases), func(text string) string { return regexp.QuoteMeta(escapeSpace(text)) })
)

// anyOf returns an expression that finds the pattern of any of the texts. It ignores case, as SQLite's LIKE does.
func anyOf(anchor string, texts []string, pattern func(string) string) *regexp.Regexp {
	var patterns []string
	for _, text := range texts {
		patterns = append(patterns, pattern(text))
	}
	return regexp.MustCompile(`(?i)` + anchor + `(?:` + strings.Join(patterns, "|") + `)`)
}

func escapeSpace(text string) string { return strings.Replace(text, " ", escapedSpace, 1) }

// Unescape returns a stored error as its author has written it.
func Unescape(text string) string {
	if !strings.Contains(text, escapedSpace) {
		return text
	}
	return escaped.ReplaceAllStringFunc(text, func(found string) string { return strings.Replace(found, escapedSpace, " ", 1) })
}
