package contract

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/outbox"
)

// Event names the messages of one type in one topic.
type Event struct {
	Topic string `json:"topic"`
	Type  string `json:"type"`
}

// EventOf returns the event of a message.
func EventOf(m *outbox.Message) Event { return Event{m.Topic, m.Type} }

func (e Event) String() string {
	if e.Type == "" {
		return fmt.Sprintf("topic %q", e.Topic)
	}
	return fmt.Sprintf("topic %q, type %q", e.Topic, e.Type)
}

// OtherTypes is the type, among Events.Ignored, that stands for all types of its topic without a function.
const OtherTypes = "*"

// Events says what a typed handler does with each event. A nil Events takes every message. Relays store it in their
// reports and cursors, as JSON.
type Events struct {
	// Taken are the events that have a function.
	Taken []Event `json:"taken"`
	// Ignored are the events whose messages count as sent without a call and without an inbox record, unless they are taken.
	Ignored []Event `json:"ignored"`
	// IgnoreOption is how users ignore a type in the handler's language, with TYPE in place of the quoted type.
	IgnoreOption string `json:"-"`
}

// Takes reports whether the handler has a function for the event.
func (e *Events) Takes(event Event) bool { return e == nil || slices.Contains(e.Taken, event) }

// Ignores reports whether the handler ignores the event.
func (e *Events) Ignores(event Event) bool {
	if e.Takes(event) {
		return false
	}
	return slices.Contains(e.Ignored, event) || slices.Contains(e.Ignored, Event{event.Topic, OtherTypes})
}

// Publish makes a handler's call: it passes the messages that are not ignored to handle, with their attempts in its
// context. It makes no call if there are none, or if one has no function. All messages get the same result.
func (e *Events) Publish(ctx context.Context, msgs []outbox.Message, handle func(context.Context, []outbox.Message) error) []outbox.Result {
	ctx, taken, err := e.selectTaken(ctx, msgs)
	if len(taken) > 0 {
		err = handle(ctx, taken)
	}
	return slices.Repeat([]outbox.Result{{Err: err}}, len(msgs))
}

func (e *Events) selectTaken(ctx context.Context, msgs []outbox.Message) (context.Context, []outbox.Message, error) {
	if !slices.ContainsFunc(msgs, func(m outbox.Message) bool { return !e.Takes(Event{m.Topic, m.Type}) }) {
		return ctx, msgs, nil
	}
	var taken []outbox.Message
	var attempts []Attempt
	for i := range msgs {
		switch event := EventOf(&msgs[i]); {
		case e.Takes(event):
			taken = append(taken, msgs[i])
			attempts = append(attempts, AttemptOf(ctx, i))
		case !e.Ignores(event):
			return ctx, nil, e.NoFunction(event)
		}
	}
	return WithAttempts(ctx, attempts), taken, nil
}

// ErrNoFunction is part of the error for a message whose event is neither taken nor ignored.
var ErrNoFunction = errors.New(errortext.NoFunction)

// NoFunction returns the error for an event that is neither taken nor ignored.
func (e *Events) NoFunction(event Event) error {
	what := event.String()
	if event.Type == "" {
		what += " without a type"
	}
	option := strings.Replace(e.IgnoreOption, "TYPE", strconv.Quote(event.Type), 1)
	return outbox.Retryable(fmt.Errorf("%w %s: deploy one, or add %s", ErrNoFunction, what, option))
}
