package outbox_test

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/outbox"
)

// What the packages in clients/ must enqueue, and what they must refuse as the Writer does.
func TestVectors(t *testing.T) {
	const plain = `"topic":"orders","payload":{"json":{}}`
	var cases []vectors.Case
	for _, c := range [][2]string{
		{"every field", `"id":"019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90","topic":"orders","key":"4711","type":"order.created","headers":{"tenant":"a"},` +
			`"payload":{"json":{"total":12}},"notBefore":"2099-01-01T12:00:00.123Z","expires":"2099-01-02T12:00:00Z"`},
		{"an object keeps its order", `"topic":"orders","payload":{"json":{"b":[1,2.5,-3,true,null],"a":{"c":{}}}}`},
		{"an array", `"topic":"orders","payload":{"json":[1,2]}`},
		{"an empty array", `"topic":"orders","payload":{"json":[]}`},
		{"a number", `"topic":"orders","payload":{"json":0}`},
		{"escapes", `"topic":"orders","payload":{"json":{"ä":"€ 😀 <&> / C:\\101 \" ' $1 ? %s :a \n \u0000"}}`},
		{"a string is text", `"topic":"orders","payload":{"text":"C:\\101 \\x41 ä 😀 \u0000\r\n"}`},
		{"JSON text is not encoded again", `"topic":"orders","contentType":"application/json","payload":{"text":"{ \"a\": 1.0 }"}`},
		{"empty text", `"topic":"orders","payload":{"text":""}`},
		{"bytes", `"topic":"orders","payload":{"base64":"AP/+gFwx"}`},
		{"no bytes", `"topic":"orders","payload":{"base64":""}`},
		{"JSON with its own content type", `"topic":"orders","contentType":"application/vnd.shop+json","payload":{"json":{"a":1}}`},
		{"key null", plain + `,"key":null`},
		{"key 0", plain + `,"key":0`},
		{"negative key", plain + `,"key":-42`},
		{"large key", plain + `,"key":{"integer":"9007199254740993"}`},
		{"UUID as key", plain + `,"key":{"uuid":"22b80b92-fdea-4c2c-8f9d-bdfb0c7bf324"}`},
		{"key like an array", plain + `,"key":"{\"a\",NULL} \\ ä"`},
		{"odd headers", plain + `,"headers":{"a b":"","__proto__":"x","ä":"\" \\ 😀 \u0000"}`},
		{"longest topic", `"topic":"` + strings.Repeat("€", outbox.MaxTopic/3) + `","payload":{"json":{}}`},
		{"topic too long in bytes", `"topic":"` + strings.Repeat("€", outbox.MaxTopic/3+1) + `","payload":{"json":{}}`},
		{"type too long in bytes", plain + `,"type":"` + strings.Repeat("😀", outbox.MaxType/4+1) + `"`},
		{"key too long in bytes", plain + `,"key":"` + strings.Repeat("😀", outbox.MaxKey/4+1) + `"`},
		{"empty topic", `"topic":"","payload":{"json":{}}`},
		{"NUL in the key", plain + `,"key":"a\u0000b"`},
		{"header without a name", plain + `,"headers":{"":"a"}`},
		{"expires too early", plain + `,"notBefore":"2099-01-01T12:00:00Z","expires":"2099-01-01T12:00:00Z"`},
	} {
		v := vectors.Case{Name: c[0], Input: json.RawMessage("{" + c[1] + "}")}
		given := messageOf(t, "{"+c[1]+"}")
		var stored []outbox.Message
		if err := outbox.NewWriter(intoSlice{}).Enqueue(t.Context(), &stored, given); err != nil {
			v.Gives(given, err)
		} else if v.Gives(stored[0], nil); given.ID == uuid.Nil {
			delete(v.Message, "id")
		} else {
			v.Message["notBefore"], v.Message["expires"] = stored[0].NotBefore, stored[0].Expires
		}
		cases = append(cases, v)
	}
	vectors.Section(t, "enqueue", cases)
}

// messageOf returns the message that a Go program writes for an input.
func messageOf(t *testing.T, input string) outbox.Message {
	var in struct {
		ID                       uuid.UUID
		Topic, Type, ContentType string
		Key                      json.RawMessage
		Headers                  map[string]string
		NotBefore, Expires       time.Time
		Payload                  struct {
			JSON   json.RawMessage
			Text   *string
			Base64 []byte
		}
	}
	if err := json.Unmarshal([]byte(input), &in); err != nil {
		t.Fatal(err)
	}
	m := outbox.Message{ID: in.ID, Topic: in.Topic, Type: in.Type, ContentType: in.ContentType, Headers: in.Headers, NotBefore: in.NotBefore, Expires: in.Expires}
	var typed struct{ UUID, Integer string }
	if json.Unmarshal(in.Key, &typed) == nil {
		m.Key = typed.UUID + typed.Integer
	} else if json.Unmarshal(in.Key, &m.Key) != nil {
		m.Key = string(in.Key)
	}
	switch p := in.Payload; {
	case p.JSON != nil:
		m.Payload = p.JSON
	case p.Text != nil:
		m.Payload, m.ContentType = []byte(*p.Text), cmp.Or(m.ContentType, "text/plain; charset=utf-8")
	default:
		m.Payload, m.ContentType = p.Base64, cmp.Or(m.ContentType, "application/octet-stream")
	}
	return m
}

// intoSlice is an Inserter whose transaction is a slice.
type intoSlice struct{}

func (intoSlice) Insert(_ context.Context, tx *[]outbox.Message, msgs []outbox.Message) error {
	*tx = append(*tx, msgs...)
	return nil
}
