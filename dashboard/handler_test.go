package dashboard

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// withHandler is a store whose route r has sent all messages to a handler that ignores the type "viewed".
type withHandler struct{ admin.Store }

func (s withHandler) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	status, err := s.Store.Status(ctx, o)
	events := &contract.Events{Ignored: []contract.Event{{Topic: "orders", Type: "viewed"}}}
	status.Routes[0].Traffic = []admin.RelayTraffic{{Calls: &storage.Calls{Inbox: "r"}, Events: events}}
	return status, err
}

func (s withHandler) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	w, err := s.Store.Scan(ctx, scan)
	for i := range w.Items {
		w.Items[i].State = outbox.StateSent
	}
	return w, err
}

// oneRecord is an inbox that has one message.
type oneRecord uuid.UUID

func (r oneRecord) Handled(context.Context, string, []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	return map[uuid.UUID]time.Time{uuid.UUID(r): time.Now()}, nil
}

func (oneRecord) HasConsumer(context.Context, string) (bool, error) { return true, nil }

func TestAPageSaysWhatAHandlerDidWithASentMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handled := outbox.Message{ID: uuid.New(), Topic: "orders"}
		store := storeWith(t, "orders", handled, outbox.Message{Topic: "orders", Type: "viewed"}, outbox.Message{Topic: "orders"})
		d := start(t, Config{Store: withHandler{memstore.NewAdmin(store)}, Inbox: oneRecord(handled.ID)})
		shows(t, d, "GET /message?id=0/1", "inbox recorded it at 2000")
		shows(t, d, "GET /message?id=0/2", "The handler ignores its type")
		shows(t, d, "GET /message?id=0/3", "inbox has no record of it")
		if page := ask(d, "GET /message?id=0/2").Body.String(); strings.Contains(page, "has accepted it") {
			t.Errorf("nobody has accepted it: %s", page)
		}
	})
}
