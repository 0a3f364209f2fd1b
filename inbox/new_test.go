package inbox_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// remembering is an inbox that notes whose old records it was told to delete.
type remembering struct {
	memstore.Inbox
	forgot chan string
}

func (r remembering) Forget(_ context.Context, consumer string, older time.Duration) (int64, error) {
	r.forgot <- consumer + " " + older.String()
	return 0, nil
}

func TestInbox(t *testing.T) {
	store := remembering{memstore.Inbox{Store: memstore.New(memstore.Options{})}, make(chan string, 1)}
	m := outbox.Message{ID: uuid.New(), Topic: "orders"}
	twice := consumerFunc(func(ctx context.Context, handle inbox.Handler) error {
		if err := handle(ctx, m); err != nil {
			return err
		}
		return handle(ctx, m)
	})
	effects, wrapped := 0, 0
	effect := func(context.Context, *memstore.Tx, outbox.Message) error { effects++; return nil }
	count := func(handle inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error { wrapped++; return handle(ctx, m) }
	}
	billing := inbox.New(store, "billing", inbox.Options{Keep: time.Hour})
	if err := billing.Consume(t.Context(), twice, effect, count); err != nil {
		t.Fatal(err)
	}
	if effects != 1 || wrapped != 2 {
		t.Errorf("%d effects, and the middleware saw %d messages", effects, wrapped)
	}
	if got := <-store.forgot; got != "billing 1h0m0s" {
		t.Errorf("old records were deleted of %s", got)
	}
	if err := inbox.New(store, "mail", inbox.Options{}).Consume(t.Context(), twice, effect); err != nil || effects != 2 {
		t.Errorf("%d effects after another consumer: %v", effects, err)
	}
}

func TestInboxWithMistakes(t *testing.T) {
	store := memstore.Inbox{Store: memstore.New(memstore.Options{})}
	effect := func(context.Context, *memstore.Tx, outbox.Message) error { return nil }
	never := consumerFunc(func(context.Context, inbox.Handler) error { t.Error("it consumes"); return nil })
	for want, wrong := range map[string]*inbox.Inbox[*memstore.Tx]{
		"Options.Keep is 1m30s, which is under an hour": inbox.New(remembering{store, make(chan string, 1)}, "billing", inbox.Options{Keep: 90 * time.Second}),
		"no name":                        inbox.New(store, "", inbox.Options{}),
		"does not delete old records in": inbox.New(store, "billing", inbox.Options{Keep: time.Hour}),
	} {
		if err := wrong.Consume(t.Context(), never, effect); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
