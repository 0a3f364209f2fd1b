package outbox

import (
	"context"
	"errors"
	"maps"
	"testing"
)

// intoSlice is an Inserter whose transaction is a slice.
type intoSlice struct{}

func (intoSlice) Insert(_ context.Context, tx *[]Message, msgs []Message) error {
	*tx = append(*tx, msgs...)
	return nil
}

func TestWithHeaders(t *testing.T) {
	type traceKey struct{}
	plain := NewWriter(intoSlice{})
	w := plain.
		WithHeaders(func(ctx context.Context, h map[string]string) { h["trace"] = ctx.Value(traceKey{}).(string) }).
		WithHeaders(nil).
		WithHeaders(func(_ context.Context, h map[string]string) { h["tenant"] = "added" })
	ctx := context.WithValue(t.Context(), traceKey{}, "1")
	own := map[string]string{"tenant": "own"}
	var got []Message
	err := errors.Join(w.Enqueue(ctx, &got, Message{Topic: "a", Headers: own}, Message{Topic: "a"}), plain.Enqueue(ctx, &got, Message{Topic: "a"}))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []map[string]string{{"trace": "1", "tenant": "own"}, {"trace": "1", "tenant": "added"}, nil} {
		if !maps.Equal(got[i].Headers, want) {
			t.Errorf("message %d has the headers %v, want %v", i, got[i].Headers, want)
		}
	}
	if len(own) != 1 {
		t.Errorf("the caller's map has changed: %v", own)
	}
	if err := w.Enqueue(context.WithValue(ctx, traceKey{}, "\xff"), &got, Message{Topic: "a"}); err == nil {
		t.Error("Enqueue took an added header that is not UTF-8")
	}
}
