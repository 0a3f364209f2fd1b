package outboxtest_test

import (
	"context"
	"fmt"
	"log"
	"testing"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
)

// exampleT stands in for the *testing.T of your test.
type exampleT struct{ testing.TB }

func (exampleT) Helper()                           {}
func (exampleT) Context() context.Context          { return context.Background() }
func (exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }

// A test checks what a transaction has enqueued, and then gives it to a handler.
func Example() {
	t, store := exampleT{}, memstore.New(memstore.Options{})

	tx := store.Begin()
	err := outbox.NewWriter(store).Enqueue(t.Context(), tx, outbox.Message{
		Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"total":1990}`),
	})
	if err != nil {
		t.Fatalf("enqueue: %v", err)
	}
	// Only the fields that you set are compared, and JSON by its value.
	outboxtest.RequireEnqueued(t, tx, outbox.Message{Key: "4711", Payload: []byte(`{ "total": 1990 }`)})
	if err := tx.Commit(); err != nil {
		t.Fatalf("commit: %v", err)
	}

	outboxtest.Drain(t, store, func(_ context.Context, m outbox.Message) error {
		fmt.Println("handled", m.Type, m.Key)
		return nil
	})
	// Output: handled order.created 4711
}
