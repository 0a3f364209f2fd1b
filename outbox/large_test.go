package outbox

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestWithLargePayloads(t *testing.T) {
	plain := NewWriter(intoSlice{})
	trace := func(_ context.Context, headers map[string]string) { headers["trace"] = "1" }
	payload := make([]byte, MaxLargePayload+1)
	for _, large := range []*Writer[*[]Message]{plain.WithLargePayloads().WithHeaders(trace), plain.WithHeaders(trace).WithLargePayloads()} {
		var tx []Message
		if err := large.Enqueue(t.Context(), &tx, Message{Topic: "t", Payload: payload[1:]}); err != nil || tx[0].Headers["trace"] != "1" {
			t.Errorf("the largest payload: %v", err)
		}
		if err := large.Enqueue(t.Context(), &tx, Message{Topic: "t", Payload: payload}); err == nil || !strings.Contains(err.Error(), "at most 67108864") {
			t.Errorf("one byte more: %v", err)
		}
	}
	if err := plain.Enqueue(t.Context(), nil, Message{Topic: "t", Payload: payload[:MaxPayload+1]}); err == nil || !strings.Contains(err.Error(), "WithLargePayloads") {
		t.Errorf("the first Writer: %v", err)
	}
}

func TestOnlyTheCheckOfTheTablesAsksForMigrate(t *testing.T) {
	m := Message{Topic: "t", Payload: make([]byte, MaxPayload+1)}
	for text, asks := range map[string]bool{"CHECK constraint failed: length(payload) <= 16777216": true, "connection reset by peer": false} {
		cause := errors.New(text)
		w := NewWriter(&recorder{err: cause}).WithLargePayloads()
		if err := w.Enqueue(t.Context(), &tx{}, m); !errors.Is(err, cause) || strings.Contains(err.Error(), "migrate up") != asks {
			t.Errorf("after %q: %v", text, err)
		}
	}
}
