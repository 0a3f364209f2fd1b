package webhook

import (
	"fmt"
	"net/http"
	"strings"
	"unicode/utf16"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// With the header HeaderError and the value Permanent, a receiver says that it will never accept
// this message.
const (
	HeaderError = "postrider-error"
	Permanent   = "permanent"
)

// HeaderSnooze in an error response has the seconds after which the receiver wants this message again.
const HeaderSnooze = "postrider-snooze"

// carrier puts all headers of a message into one. As headers of their own they could replace
// Authorization or Host, and a receiver could not tell them from those of proxies.
var carrier = wire.Carrier{
	Percent: true,
	Name:    func(string) bool { return false },
	Text: func(s string) bool {
		return strings.TrimSpace(s) == s && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
	},
}

// Encode returns the headers for a message, without those of the signature.
func Encode(m *outbox.Message) (http.Header, error) {
	values, err := carrier.Encode(nil, m)
	if err != nil {
		return nil, err
	}
	h := http.Header{"Content-Type": {outbox.DefaultContentType}}
	for _, v := range values {
		switch v.Name {
		case wire.ID: // the signature has it
			continue
		case wire.Headers:
			v.Value = inASCII(v.Value)
		case wire.ContentType + wire.InBase64:
			h.Set("Content-Type", "application/octet-stream")
		}
		h.Set(v.Name, v.Value)
	}
	return h, nil
}

// inASCII escapes the other characters of a JSON text.
func inASCII(json string) string {
	var out strings.Builder
	for _, r := range json {
		if r <= '~' {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.String()
}

// foreignIDs is the namespace for the ids of senders that do not use UUIDs. Inboxes have stored
// the results, so it must never change.
var foreignIDs = uuid.MustParse("5d0b7a0e-3c1f-4c57-9d3a-6f4b1e8a2c90")

// Decode returns the message of a request. The sender may be any that follows Standard Webhooks.
func Decode(h http.Header, body []byte) (outbox.Message, error) {
	values := map[string]string{}
	for _, name := range []string{wire.Topic, wire.Key, wire.Type, wire.ContentType, wire.Headers, "traceparent", "tracestate"} {
		for _, name := range []string{name, name + wire.InBase64} {
			if value := h.Get(name); value != "" {
				values[name] = value
			}
		}
	}
	m, err := wire.Decode(body, values)
	id := h.Get(HeaderID)
	var isUUID bool
	if m.ID, isUUID = wire.ParseID(id); !isUUID {
		m.ID = uuid.NewSHA1(foreignIDs, []byte(id))
	}
	return m, err
}
