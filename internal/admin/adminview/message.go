package adminview

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Message is a message as JSON. Its names stay the same. payload is base64.
// payload_text is present only if the payload is valid UTF-8.
type Message struct {
	ID          uuid.UUID             `json:"id"`
	Place       admin.Place           `json:"place"`
	Topic       string                `json:"topic"`
	Key         string                `json:"key"`
	Type        string                `json:"type"`
	ContentType string                `json:"content_type"`
	Headers     map[string]string     `json:"headers"`
	CreatedAt   time.Time             `json:"created_at"`
	NotBefore   time.Time             `json:"not_before,omitzero"`
	Expires     time.Time             `json:"expires,omitzero"`
	InLog       bool                  `json:"in_log"`
	Payload     []byte                `json:"payload"`
	PayloadText *string               `json:"payload_text,omitempty"`
	Routes      []admin.RouteStanding `json:"routes"`
	Timer       *admin.Standing       `json:"timer,omitempty"`
}

// MessageOf converts a Detail.
func MessageOf(d *admin.Detail) Message {
	m := &d.Message
	out := Message{
		ID: m.ID, Place: d.Place, Topic: m.Topic, Key: m.Key, Type: m.Type, ContentType: m.ContentType, Headers: m.Headers,
		CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires, InLog: d.InLog, Payload: m.Payload, Routes: d.Routes,
		Timer: d.Timer,
	}
	if out.Headers == nil {
		out.Headers = map[string]string{}
	}
	if out.Payload == nil {
		out.Payload = []byte{}
	}
	if utf8.Valid(m.Payload) {
		out.PayloadText = new(string(m.Payload))
	}
	return out
}

// Reference returns a place as text. It is empty for the zero Place, which a timer has.
func Reference(at admin.Place) string {
	if at.Seq == 0 {
		return ""
	}
	return at.String()
}

// Due returns when a timer or a scheduled message is due, also if no relay has read it yet.
// It is zero for other messages.
func Due(m *admin.Item, now time.Time) time.Time {
	switch {
	case m.State == outbox.StateScheduled, m.State == admin.Timer:
		return m.DueAt
	case (m.State == outbox.StatePending || m.State == outbox.StateBlocked) && m.NotBefore.After(now):
		return m.NotBefore
	}
	return time.Time{}
}

// Overdue returns a text such as "overdue by 5m" for a timer that the status counts as overdue. It is
// empty for other timers and for messages. scheduled is when the timer was last scheduled.
func Overdue(s admin.Standing, scheduled, now time.Time) string {
	late := min(now.Sub(s.DueAt), now.Sub(scheduled))
	if s.State != admin.Timer || s.Error != "" || late <= timers.OverdueAfter {
		return ""
	}
	return "overdue by " + admin.Short(late)
}

// Attempts returns the number of attempts that a message has used, or "-" if the store does not keep it.
func Attempts(s admin.Standing) string {
	if s.Attempts == 0 && (s.State == outbox.StateSent || s.State == admin.Unknown) {
		return "-"
	}
	return strconv.Itoa(s.Attempts)
}

// Cause returns why a message is unsent. That is its last error, unless an operator has retried it since,
// or it waits for something else.
func Cause(s admin.Standing) string {
	switch reason := s.Wait.Reason; {
	case s.Queued:
		return (&admin.Group{Queued: true}).Title()
	case reason == waits.TopicDropped:
		return s.ErrorTitle()
	case reason != waits.Turn && reason != waits.Outage:
		return errortext.WithoutHandover(s.Wait, s.Error)
	case s.State == outbox.StatePending, s.State == outbox.StateBlocked:
		return waitingFor(s)
	}
	return "was " + waitingFor(s) // until it expired or was discarded
}

// Reason is Cause for a narrow column: an error begins with its reason, such as the HTTP status.
func Reason(s admin.Standing) string { return errortext.ReasonFirst(Cause(s)) }

// Class returns the word for an error's class. People would read "retryable" as a promise of another
// attempt, also beside a message that has used up its attempts.
func Class(class string) string {
	if class == outbox.ClassRetryable.String() {
		return "temporary"
	}
	return class
}

// waitingFor describes a waits.Turn or a waits.Outage.
func waitingFor(s admin.Standing) string {
	lastError := errortext.ReasonFirst(errortext.DestinationError(s.Wait, s.Error))
	switch {
	case s.Wait.Reason == waits.Outage:
		return "waiting until " + strings.TrimSpace("destination "+s.Wait.For) + " is available: " + lastError
	case s.Wait.For != "":
		return "waiting for the slow destination " + s.Wait.For + " (not an error)"
	case lastError != "":
		return "waiting while the destination rejects messages: " + lastError
	}
	return "waiting in a large backlog (not an error)"
}
