package admin

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/outbox"
)

// Place is a message reference: the shard and the sequence number that locate a message in its
// message table. It does not depend on the route.
type Place struct {
	Shard int   `json:"shard"`
	Seq   int64 `json:"seq"`
}

// String returns the message reference as SHARD/NUMBER, such as 2/4711.
func (p Place) String() string { return strconv.Itoa(p.Shard) + "/" + strconv.FormatInt(p.Seq, 10) }

// ParsePlace parses a message reference written as SHARD/NUMBER, such as 2/4711. It returns an
// error for any other text.
func ParsePlace(text string) (Place, error) {
	shard, seq, found := strings.Cut(text, "/")
	a, err1 := strconv.ParseUint(shard, 10, 16)
	b, err2 := strconv.ParseUint(seq, 10, 63)
	if !found || err1 != nil || err2 != nil || b == 0 {
		return Place{}, fmt.Errorf("%q is not a message reference: write SHARD/NUMBER, such as 2/4711", text)
	}
	return Place{Shard: int(a), Seq: int64(b)}, nil
}

// Ref identifies one message on one route: a route name and a message reference.
type Ref struct {
	Route string `json:"route"`
	Place
}

// Unknown is the state of a message that the route had read past before a relay of v0.3.0 or
// earlier changed the route's topics. There is no record of whether the route matched the message
// then.
const Unknown outbox.State = "unknown"

// Skipped is the state of a message that the route had read past before it subscribed to the topic,
// and that needs no operator: another route handles it, or it has expired or was discarded.
const Skipped outbox.State = "skipped"

// States lists all states that a message can have on a route, in display order.
var States = []outbox.State{
	outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled,
	outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded, outbox.StateSent, Unknown, Skipped,
}

// parkedStates are the states of parked messages.
var parkedStates = []outbox.State{
	outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled,
	outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded,
}

// Filter selects messages on routes. A field with its zero value selects everything.
type Filter struct {
	Route string `json:"route,omitempty"`
	// States are the states to select. A message may have a different state on each route.
	States []outbox.State `json:"states,omitempty"`
	// Topic is a topic, or a pattern like those of routes. If it has no asterisk, `\xHH` matches a byte, in
	// lower-case hexadecimal. So `\x2a` matches a literal asterisk.
	Topic string `json:"topic,omitempty"`
	// Topics selects messages that match one of several topics or patterns. Do not combine it with Topic.
	Topics []string `json:"topics,omitempty"`
	// Key must match exactly. nil matches every message, with or without a key.
	Key  *string `json:"key,omitempty"`
	Type string  `json:"type,omitempty"`
	// IDs are the IDs of messages. If Places is set too, a message matches if either names it.
	IDs []uuid.UUID `json:"ids,omitempty"`
	// Places are message references. They may be from before a reshard.
	Places []Place `json:"places,omitempty"`
	// Since and Until limit when messages were enqueued: at or after Since, and before Until. The
	// search assumes that sequence numbers in a message table grow with time. It allows for a
	// database clock that was set back by up to an hour.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Error is a case-insensitive substring of the last error's text.
	Error string `json:"error,omitempty"`
	// Cause is the cause of the last error, as Standing.Cause and Group name it.
	Cause string `json:"cause,omitempty"`
	// CauseText is a human-readable form of Cause. It does not affect the selection. Act sets it
	// in the audit log's Entry.
	CauseText string `json:"cause_text,omitempty"`
	// KeyPrefix is the beginning of the key.
	KeyPrefix string `json:"key_prefix,omitempty"`
	// Header is NAME=VALUE, or only NAME for any value. The name is case-insensitive. The audit
	// log does not record the value.
	Header string `json:"header,omitempty"`
	// Payload is a case-insensitive substring of the payload. The audit log does not record it.
	// Filtering by Header or Payload reads every message that matches the other fields.
	Payload string `json:"payload,omitempty"`
	// Dropped selects the messages that a route has dropped, by their Fate. They match on that route,
	// and wherever they are skipped or unrouted. With this filter, a message that start: now left out
	// also counts as skipped.
	Dropped Fate `json:"dropped,omitempty"`
}

// Validate returns an error if no message can match the filter.
func (f *Filter) Validate() error {
	for _, s := range f.States {
		if !slices.Contains(States, s) && s != NoRoute && s != Timer {
			return fmt.Errorf("%q is not a state: the states are %s, %s, %s", s, join(States), NoRoute, Timer)
		}
	}
	if f.selectsTimers() {
		if err := f.validateTimers(); err != nil {
			return err
		}
	}
	if f.Cause != "" && !isCause(f.Cause) {
		return fmt.Errorf("%q is not a cause: use the id of a group of failures, such as 3f9a1c07be52", f.Cause)
	}
	if f.Dropped != "" && !slices.Contains(fates, f.Dropped) {
		return fmt.Errorf("%q does not describe dropped messages: write one of %s", f.Dropped, join(fates))
	}
	if strings.HasPrefix(f.Header, "=") {
		return errors.New("the header has no name: write NAME=VALUE, or only NAME")
	}
	if len(f.Topics) > 0 && f.Topic != "" || slices.Contains(f.Topics, "") {
		return errors.New("give either a topic, or a list of topics that are not empty")
	}
	texts := append([]string{f.Route, f.Topic, f.Type, f.Error, f.KeyPrefix, f.Header, f.Payload}, f.Topics...)
	if f.Key != nil {
		texts = append(texts, *f.Key)
	}
	for _, t := range texts {
		if !utf8.ValidString(t) || strings.ContainsRune(t, 0) {
			return fmt.Errorf("%q cannot match a message: it contains a NUL byte or invalid UTF-8", t)
		}
	}
	if !f.Since.IsZero() && !f.Until.IsZero() && !f.Since.Before(f.Until) {
		return fmt.Errorf("the time range is empty: %s is not before %s", f.Since.Format(time.RFC3339), f.Until.Format(time.RFC3339))
	}
	return nil
}

// byAdmin reports whether the filter has fields that Admin applies, and not the store. Otherwise a
// store that does not know these fields would let an action change too many messages.
func (f *Filter) byAdmin() bool {
	return f.byError() || f.KeyPrefix != "" || len(f.Topics) > 0 || f.Dropped != "" || f.byContent()
}

func (f *Filter) byError() bool { return f.Error != "" || f.Cause != "" }

// fits applies the fields of byAdmin that need neither a topic matcher nor the content, to a message or a timer.
func (f *Filter) fits(m *Item) bool {
	switch {
	case f.Error != "" && !errortext.Contains(m.Error, f.Error):
		return false
	case f.Cause != "" && f.Cause != m.Cause():
		return false
	case f.Dropped != "" && f.Dropped != m.Dropped:
		return false
	}
	return strings.HasPrefix(m.Key, f.KeyPrefix)
}

// ParkedOnly reports whether only parked messages can match. In that case a store does not need
// to read the message tables.
func (f *Filter) ParkedOnly() bool {
	return f.Only(parkedStates...) || f.needsError() && f.Only(statesWithErrors...)
}

// Only reports whether the filter names states and all of them are among the given ones.
func (f *Filter) Only(states ...outbox.State) bool {
	return len(f.States) > 0 && !slices.ContainsFunc(f.States, func(s outbox.State) bool { return !slices.Contains(states, s) })
}

func join[T ~string](texts []T) string {
	words := make([]string, len(texts))
	for i, s := range texts {
		words[i] = string(s)
	}
	return strings.Join(words, ", ")
}
