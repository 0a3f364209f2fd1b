// Package vectors writes clients/vectors.json, which keeps the packages for Node.js and Python equal
// to Go. Each TestVectors runs the product's own code and compares one section of the file. To
// rewrite the file:
//
//	go test -p 1 ./outbox ./broker/sqsbroker ./broker/kafkabroker ./inbox/httpinbox ./outboxtest -run TestVectors -update
//
// Page compares docs/reference/messages.md with what a publisher sends.
package vectors

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

var update = flag.Bool("update", false, "rewrite the generated files in clients/")

const about = `[
    "Written by Go: go doc ./internal/testkit/vectors says how to rewrite this file.",
    "Bytes are a string, which stands for its UTF-8, or {base64}.",
    "A case with refuse must end in an error; the text says why, and need not be the error's. Any other must give message.",
    "A case with both is one that Go decodes and the packages do not.",
    "enqueue: a payload is {json}, {text} or {base64}. A key is a string, an integer, null, {uuid} or {integer} for a large one.",
    "sqs: delivery is what ReceiveMessage returns, or with lambda a record of an event. Its BinaryValue is in base64 here.",
    "sqs: the packages open the envelope of SNS unasked. They refuse a message without postrider-id, unless options.foreign is set.",
    "kafka: headers are pairs, in the record's order.",
    "webhook: now is the receiver's time in seconds, status its answer. A challenge has no message, but responseHeaders.",
    "helpers: what a relay without jitter does, and so each helper for tests must do. handler has options as in Python. Times are seconds from the step.",
    "helpers: a message's payload is its name, and its key the first letter, or none after a _. outcomes are those of successive calls with these names; later ones are ok. A snooze is for 1200 s.",
    "helpers: with give_up, the outcomes of the give-up function for a1 are those of the name give up a1.",
    "helpers: after a step's action, all that is due is delivered. calls are sorted by key, and have each message's attempt. failed are the messages that fail for good."
  ]`

// Order returns a message with every field.
func Order() outbox.Message {
	return outbox.Message{
		ID: uuid.MustParse("019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90"), Topic: "orders", Key: "4711", Type: "order.created",
		ContentType: "application/json", Headers: map[string]string{"tenant": "a"}, Payload: []byte(`{"total":12}`),
		CreatedAt: time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC),
	}
}

// Case is one case. Its fields are written in this order, each on one line. So is each of the Steps.
type Case struct {
	Name            string              `json:"name"`
	Options         map[string]any      `json:"options,omitempty"`
	Input           any                 `json:"input,omitempty"`
	Lambda          bool                `json:"lambda,omitempty"`
	Delivery        any                 `json:"delivery,omitempty"`
	Secrets         []string            `json:"secrets,omitempty"`
	Now             int64               `json:"now,omitempty"`
	Headers         map[string]string   `json:"headers,omitempty"`
	Body            *Bytes              `json:"body,omitempty"`
	Status          int                 `json:"status,omitempty"`
	ResponseHeaders map[string]string   `json:"responseHeaders,omitempty"`
	Message         map[string]any      `json:"message,omitempty"`
	Refuse          string              `json:"refuse,omitempty"`
	Handler         any                 `json:"handler,omitempty"`
	Outcomes        map[string][]string `json:"outcomes,omitempty"`
	Steps           any                 `json:"steps,omitempty"`
}

// Gives sets the case's result to that of Go's code.
func (c *Case) Gives(m outbox.Message, err error) {
	if err != nil {
		c.Refuse = err.Error()
		return
	}
	if m.Headers == nil {
		m.Headers = map[string]string{}
	}
	c.Message = map[string]any{
		"id": m.ID, "topic": m.Topic, "key": m.Key, "type": m.Type, "contentType": m.ContentType, "headers": m.Headers, "payload": Bytes(m.Payload),
	}
}

// Bytes are written as text if they are UTF-8, and otherwise in base64.
type Bytes []byte

// MarshalJSON implements json.Marshaler.
func (b Bytes) MarshalJSON() ([]byte, error) {
	if utf8.Valid(b) {
		return plain(string(b))
	}
	return plain(map[string][]byte{"base64": b})
}

// plain is json.Marshal without the escapes for HTML.
func plain(v any) ([]byte, error) {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return bytes.TrimSpace(text.Bytes()), err
}

// Section fails the test unless the file has exactly these cases under the name.
func Section(t *testing.T, name string, cases []Case) {
	t.Helper()
	file := find(t, "clients/vectors.json")
	old, err := os.ReadFile(file)
	must(t, err)
	var sections map[string]json.RawMessage
	must(t, json.Unmarshal(old, &sections))
	texts := make([]string, len(cases))
	for i, c := range cases {
		texts[i] = lines(t, c)
	}
	sections[name] = []byte("[\n" + strings.Join(texts, ",\n") + "\n  ]")
	text := "{\n  \"about\": " + about
	for _, name := range []string{"enqueue", "sqs", "kafka", "webhook", "helpers"} {
		if sections[name] != nil {
			text += fmt.Sprintf(",\n  %q: %s", name, sections[name])
		}
	}
	text += "\n}\n"
	if *update {
		must(t, os.WriteFile(file, []byte(text), 0o644))
	} else if text != string(old) {
		t.Errorf("the section %s of clients/vectors.json is out of date: run this test with -update, read the difference, and test the packages in clients/", name)
	}
}

func lines(t *testing.T, c Case) string {
	t.Helper()
	if strings.Contains(c.Refuse, "postrider-headers: ") { // the words of encoding/json change with Go's version
		c.Refuse = "postrider-headers is no JSON object of strings"
	}
	object, err := plain(c)
	must(t, err)
	dec := json.NewDecoder(bytes.NewReader(object))
	_, err = dec.Token()
	must(t, err)
	var members []string
	for dec.More() {
		name, err := dec.Token()
		must(t, err)
		var value json.RawMessage
		must(t, dec.Decode(&value))
		if name == "steps" {
			value = onSeparateLines(t, value)
		}
		members = append(members, fmt.Sprintf("%q: %s", name, value))
	}
	return "    { " + strings.Join(members, ",\n      ") + " }"
}

func onSeparateLines(t *testing.T, list []byte) []byte {
	t.Helper()
	var items []json.RawMessage
	must(t, json.Unmarshal(list, &items))
	var texts []string
	for _, item := range items {
		texts = append(texts, "\n        "+string(item))
	}
	return []byte("[" + strings.Join(texts, ",") + "]")
}

// find returns the path of one of the repository's files.
func find(t testing.TB, name string) string {
	t.Helper()
	for path := name; len(path) < len(name)+30; path = filepath.Join("..", path) {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	t.Fatalf("no folder above this one has %s", name)
	return ""
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
