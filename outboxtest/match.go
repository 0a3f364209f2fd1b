package outboxtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// difference pairs each wanted message with one that matches it. It returns a line for each
// message without a partner.
func difference(got, want []outbox.Message) string {
	const none = -1
	plainGot, plainWant := withPlainPayloads(got), withPlainPayloads(want)
	partner := slices.Repeat([]int{none}, len(got)) // indexes of want
	// A wanted message with few fields may hold the only match of another one. Then pair finds it
	// a new partner.
	var pair func(w int, tried []bool) bool
	pair = func(w int, tried []bool) bool {
		for g := range got {
			if tried[g] || !matches(plainGot[g], plainWant[w]) {
				continue
			}
			tried[g] = true
			if partner[g] == none || pair(partner[g], tried) {
				partner[g] = w
				return true
			}
		}
		return false
	}
	var text strings.Builder
	for w := range want {
		if !pair(w, make([]bool, len(got))) {
			text.WriteString("\nmissing:    " + describe(want[w]))
		}
	}
	for g := range got {
		if partner[g] == none {
			text.WriteString("\nnot wanted: " + describe(got[g]))
		}
	}
	return text.String()
}

func matches(got, want outbox.Message) bool {
	for name, value := range want.Headers {
		if has, ok := got.Headers[name]; !ok || has != value {
			return false
		}
	}
	return matchesValue(got.ID, want.ID) && matchesValue(got.Topic, want.Topic) && matchesValue(got.Key, want.Key) &&
		matchesValue(got.Type, want.Type) && matchesValue(got.ContentType, want.ContentType) &&
		matchesTime(got.NotBefore, want.NotBefore) && matchesTime(got.Expires, want.Expires) && matchesPayload(got.Payload, want.Payload)
}

func matchesValue[T comparable](got, want T) bool {
	var unset T
	return want == unset || got == want
}

// matchesTime allows for stores, which keep only microseconds.
func matchesTime(got, want time.Time) bool {
	return want.IsZero() || got.Sub(want).Abs() < time.Microsecond
}

func matchesPayload(got, want []byte) bool {
	return want == nil || bytes.Equal(got, want)
}

// withPlainPayloads returns copies in which equal JSON values have equal bytes.
func withPlainPayloads(messages []outbox.Message) []outbox.Message {
	plain := slices.Clone(messages)
	for i, m := range plain {
		if json.Valid(m.Payload) {
			decoder := json.NewDecoder(bytes.NewReader(m.Payload))
			decoder.UseNumber() // so that large numbers lose no digits
			var value any
			_ = decoder.Decode(&value)
			plain[i].Payload, _ = json.Marshal(value) // it was decoded from JSON
		}
	}
	return plain
}

// describe returns the fields that a message sets, in one line.
func describe(m outbox.Message) string {
	var parts []string
	add := func(set bool, format string, value any) {
		if set {
			parts = append(parts, fmt.Sprintf(format, value))
		}
	}
	add(m.Topic != "", "Topic: %q", m.Topic)
	add(m.Key != "", "Key: %q", m.Key)
	add(m.Type != "", "Type: %q", m.Type)
	add(m.Payload != nil, "Payload: %#.1000q", m.Payload)
	add(len(m.Headers) > 0, "Headers: %q", m.Headers)
	add(m.ContentType != "", "ContentType: %q", m.ContentType)
	add(!m.NotBefore.IsZero(), "NotBefore: %s", m.NotBefore.UTC())
	add(!m.Expires.IsZero(), "Expires: %s", m.Expires.UTC())
	add(m.ID != uuid.Nil, "ID: %s", m.ID)
	return "{" + strings.Join(parts, ", ") + "}"
}
