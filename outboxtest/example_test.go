package outboxtest_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/sqlitestore"
)

// exampleT stands in for the *testing.T of your test.
type exampleT struct{ testing.TB }

func (exampleT) Helper()                           {}
func (exampleT) Context() context.Context          { return context.Background() }
func (exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }

// A test checks what a transaction has enqueued, and then gives it to a handler.
func Example() {
	t := exampleT{}
	dir, err := os.MkdirTemp("", "shop")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := sqlitestore.Open(t.Context(), filepath.Join(dir, "shop.db"), sqlitestore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	tx, err := store.DB().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatalf("begin: %v", err)
	}
	err = outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx, outbox.Message{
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

	outboxtest.Drain(t, store.DB(), func(_ context.Context, m outbox.Message) error {
		fmt.Println("handled", m.Type, m.Key)
		return nil
	})
	// Output: handled order.created 4711
}
