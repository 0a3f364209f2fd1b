package admin

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// causeBytes is how many bytes of a hash name a cause.
const causeBytes = 6

// queuedText is the cause of messages that an operator has retried.
const queuedText = "queued by an operator"

// Cause returns a short fingerprint of the last error. Errors have the same Cause if they have the same
// class, and their texts differ only in ids, numbers, email addresses and the values that violate a key
// constraint. All messages with Queued set have the same Cause, whatever their last error was.
func (s *Standing) Cause() string {
	reason := s.Class + "\n" + errortext.WithoutValues(s.Error)
	if s.Queued {
		reason = queuedText
	}
	sum := sha256.Sum256([]byte(reason))
	return hex.EncodeToString(sum[:causeBytes])
}

// statesWithErrors are the states in which a message can have an error. A pending one has it while a relay
// has postponed it, and is then parked, too.
var statesWithErrors = slices.Concat([]outbox.State{outbox.StatePending}, parkedStates)

// noCause is the Cause of messages without an error.
var noCause = new(Standing).Cause()

// needsError reports whether the filter rules out all messages that were never attempted or postponed.
func (f *Filter) needsError() bool { return f.Error != "" || f.Cause != "" && f.Cause != noCause }

// setQueued sets Queued. A snoozed message may have no attempts either, but it is due later.
func (s *Standing) setQueued() {
	s.Queued = s.State == outbox.StateRetrying && s.Attempts == 0 && !s.DueAt.After(s.ChangedAt)
}

func isCause(text string) bool {
	return len(text) == 2*causeBytes && strings.Trim(text, "0123456789abcdef") == ""
}

// Title returns a human-readable description of the group. It is what its errors have in
// common, with the reason first. For a webhook that is the HTTP status, followed by
// the response body.
func (g *Group) Title() string {
	if g.Queued {
		return queuedText
	}
	if fate := fateTexts[g.Dropped]; fate != "" {
		return fate
	}
	return errorTitle(g.Reason, cmp.Or(g.Common, g.Error, g.Text))
}

// ErrorTitle returns the Error as people see it, with its reason first.
func (g Group) ErrorTitle() string { return errorTitle(g.Reason, g.Error) }

// ErrorTitle is like that of a Group.
func (s Standing) ErrorTitle() string { return errorTitle(s.Wait.Reason, s.Error) }

// ErrorTitle is like that of a Group.
func (f Finding) ErrorTitle() string { return errorTitle(f.Reason, f.Error) }

func errorTitle(reason waits.Reason, err string) string {
	if reason == waits.TopicDropped {
		return "its topic was removed from the route before it was sent"
	}
	return errortext.ReasonFirst(err)
}
