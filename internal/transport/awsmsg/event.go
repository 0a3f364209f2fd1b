package awsmsg

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// detail is the detail of an event in EventBridge. An event has no attributes, so the detail holds
// the whole message.
type detail struct {
	Metadata   metadata        `json:"metadata"`
	Data       json.RawMessage `json:"data,omitempty"`
	DataBase64 []byte          `json:"data_base64,omitempty"`
}

type metadata struct {
	ID          uuid.UUID         `json:"postrider_id"` // other programs also write metadata with an id
	Topic       string            `json:"topic"`
	Key         string            `json:"key,omitempty"`
	Type        string            `json:"type,omitempty"`
	ContentType string            `json:"content_type,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`
}

// EncodeDetail returns the detail of a message's event. With Raw, a payload in JSON is in data. Every
// other payload is in data_base64.
func EncodeDetail(m *outbox.Message, encoding Encoding) (string, error) {
	d := detail{Metadata: metadata{m.ID, m.Topic, m.Key, m.Type, m.ContentType, m.Headers}}
	if encoding == Raw && isJSON(m) {
		d.Data = m.Payload
	} else {
		d.DataBase64 = m.Payload
	}
	return plainJSON(d)
}

func isJSON(m *outbox.Message) bool {
	media, _, _ := mime.ParseMediaType(cmp.Or(m.ContentType, outbox.DefaultContentType))
	return (strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json")) && utf8.Valid(m.Payload) && json.Valid(m.Payload)
}

// DecodeEvent returns the message in an event, as a rule gives it to its targets:
// https://docs.aws.amazon.com/eventbridge/latest/ref/events-structure.html
//
// If another program sent the event, the message has the event's id. Its topic is the source, its
// type the detail type, and its payload the detail.
func DecodeEvent(body string) (outbox.Message, error) {
	var e struct {
		ID     uuid.UUID       `json:"id"`
		Source string          `json:"source"`
		Type   string          `json:"detail-type"`
		Detail json.RawMessage `json:"detail"`
	}
	if err := json.Unmarshal([]byte(body), &e); err != nil {
		return outbox.Message{}, fmt.Errorf("body: it is not an event of EventBridge: %w", err)
	}
	if e.ID == uuid.Nil || e.Source == "" || e.Detail == nil {
		return outbox.Message{}, errors.New("body: it is not an event of EventBridge: it lacks id, source or detail")
	}
	if !IsOurEvent(body) {
		return outbox.Message{ID: e.ID, Topic: e.Source, Type: e.Type, ContentType: outbox.DefaultContentType, Payload: e.Detail}, nil
	}
	var d detail
	if err := json.Unmarshal(e.Detail, &d); err != nil {
		return outbox.Message{}, fmt.Errorf("the event's detail: %w", err)
	}
	meta, payload := d.Metadata, d.DataBase64
	if d.Data != nil {
		payload = d.Data
	}
	return outbox.Message{ID: meta.ID, Topic: meta.Topic, Key: meta.Key, Type: meta.Type, ContentType: meta.ContentType, Headers: meta.Headers, Payload: payload}, nil
}

// IsOurEvent reports whether body is an event whose detail comes from EncodeDetail.
func IsOurEvent(body string) bool {
	var e struct {
		Detail struct {
			Metadata struct {
				ID any `json:"postrider_id"`
			} `json:"metadata"`
		} `json:"detail"`
	}
	return json.Unmarshal([]byte(body), &e) == nil && e.Detail.Metadata.ID != nil
}
