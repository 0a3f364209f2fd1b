package publishers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
)

// writer is a function as an io.Writer.
type writer func([]byte) (int, error)

func (w writer) Write(text []byte) (int, error) { return w(text) }

// Every message can be read from its line as it was enqueued.
func TestPrinterConforms(t *testing.T) {
	conformance.Publisher(t, func(t testing.TB) conformance.BrokerHarness {
		broker := membroker.New()
		read := membroker.Publisher{Broker: broker, Queue: "read"}
		var writing atomic.Bool
		var blocked sync.Mutex
		out := writer(func(line []byte) (int, error) {
			if writing.Swap(true) {
				t.Error("two lines are written at the same time")
			}
			defer writing.Store(false)
			blocked.Lock()
			defer blocked.Unlock()
			var l lineJSON
			if err := json.Unmarshal(line, &l); err != nil || bytes.Count(line, []byte("\n")) != 1 || !bytes.HasSuffix(line, []byte("\n")) {
				t.Errorf("%q is not a line of JSON: %v", line, err)
			}
			m := outbox.Message{ID: l.ID, Topic: l.Topic, Key: l.Key, Type: l.Type, ContentType: l.ContentType, Headers: l.Headers, Payload: l.Payload}
			if l.PayloadText != nil {
				m.Payload = []byte(*l.PayloadText)
			}
			return len(line), read.Publish(context.Background(), []outbox.Message{m})[0].Err
		})
		return conformance.BrokerHarness{
			Publisher: newPrinter(out, func(err error) { t.Error(err) }),
			Consumer: func(testing.TB) inbox.Consumer {
				return &membroker.Consumer{Broker: broker, Queue: "read", Concurrency: 1}
			},
			OrderPerKey: true,
			Left:        func(context.Context) (int, error) { return broker.Depth("read"), nil },
			Hang:        func() func() { blocked.Lock(); return blocked.Unlock },
			Slow: func(late time.Duration) func() {
				blocked.Lock()
				time.AfterFunc(late, blocked.Unlock)
				return func() {}
			},
		}
	})
}

// The names are those of `postrider show --json`. Nothing in a message can control a terminal.
func TestPrintedLine(t *testing.T) {
	m := outbox.Message{
		ID: uuid.MustParse("019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90"), Topic: "orders", Key: "a\x00\x1b[2J\x7f\u0080\u009b31m\u202e", Type: "order.created",
		ContentType: "application/json", Headers: map[string]string{"from": "<ü&🐎>"}, Payload: []byte("{\"n\":\r\n1}"),
		CreatedAt: time.Date(2026, 11, 30, 14, 0, 0, 5000, time.FixedZone("", 2*60*60)),
	}
	const start = `{"id":"019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90","topic":"orders","key":"a\u0000\u001b[2J\u007f\u0080\u009b31m\u202e","type":"order.created",` +
		`"content_type":"application/json","headers":{"from":"<ü&🐎>"},"created_at":"2026-11-30T12:00:00.000005Z",`
	for payload, want := range map[string]string{
		"{\"n\":\r\n1}": `"payload_text":"{\"n\":\r\n1}"`,
		"":              `"payload_text":""`,
		"\xff\x00":      `"payload":"/wA="`,
	} {
		m.Payload = []byte(payload)
		if line, err := lineOf(&m); string(line) != start+want+"}\n" || err != nil {
			t.Errorf("%q: %v\n%s, want\n%s", payload, err, line, start+want+"}")
		}
	}
}

// A disk that is full in the middle of a line leaves no torn line once there is room again, and
// nothing overtakes the message that was not printed.
func TestTornLineIsCompleted(t *testing.T) {
	var file bytes.Buffer
	room := 250
	p := newPrinter(writer(func(text []byte) (int, error) {
		n := min(len(text), room)
		room -= n
		file.Write(text[:n])
		if n < len(text) {
			return n, syscall.ENOSPC
		}
		return n, nil
	}), nil)
	msgs := []outbox.Message{{Topic: "a", Key: "k"}, {Topic: "b", Key: "k"}, {Topic: "c", Key: "k"}}
	results := p.Publish(t.Context(), msgs)
	if results[0].Err != nil || !outbox.IsAlarm(results[1].Err) || outbox.IsUnsent(results[1].Err) || !errors.Is(results[1].Err, syscall.ENOSPC) || !outbox.IsUnsent(results[2].Err) {
		t.Errorf("results %v", results)
	}
	for range 2 { // the first time there is room for a part of the rest
		room = 10
		if results = p.Publish(t.Context(), msgs[1:]); !outbox.IsAlarm(results[0].Err) || !outbox.IsUnsent(results[1].Err) {
			t.Errorf("results %v", results)
		}
	}
	room = 1000
	for _, result := range p.Publish(t.Context(), msgs[1:]) {
		if result.Err != nil {
			t.Error(result.Err)
		}
	}
	var topics []string
	for decoder := json.NewDecoder(&file); ; {
		var l lineJSON
		if err := decoder.Decode(&l); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		topics = append(topics, l.Topic)
	}
	if got := strings.Join(topics, " "); got != "a b b c" {
		t.Errorf("printed: %s", got)
	}
}
