package adminview

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// endlessStore has two routes with endless messages in every state. Only pending ones match.
type endlessStore struct {
	admin.Store
	looked int
}

func (*endlessStore) Layout(context.Context) (admin.Layout, error) {
	return admin.Layout{Shards: 1, Routes: []string{"billing", "mail"}, Now: time.Now()}, nil
}

func (s *endlessStore) Scan(_ context.Context, scan admin.Scan) (admin.Window, error) {
	w := admin.Window{Looked: scan.Look, More: true}
	if scan.Filter.Only(outbox.StatePending) {
		w.Looked = min(scan.Look, scan.Limit)
		for range w.Looked {
			w.Items = append(w.Items, admin.Item{Ref: admin.Ref{Route: scan.Route}, Standing: admin.Standing{State: outbox.StatePending}})
		}
	}
	w.Last = scan.After + int64(w.Looked)
	s.looked += w.Looked
	return w, nil
}

func TestOtherMatchesReadsABoundedPartOfEachRoute(t *testing.T) {
	store := &endlessStore{Store: memstore.NewAdmin(memstore.New(memstore.Options{}))}
	matches, err := OtherMatches(t.Context(), admin.New(store), admin.Filter{Type: "paid"})
	const want = "[at least 1,000 pending on route billing at least 1,000 pending on route mail]"
	if got := fmt.Sprint(matches); err != nil || got != want {
		t.Errorf("found %s, %v", got, err)
	}
	if store.looked > 1_500_000 {
		t.Errorf("looked at %d messages", store.looked)
	}
}
