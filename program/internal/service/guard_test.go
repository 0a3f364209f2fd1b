package service

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/relay"
)

// unreadableRoutes is a database whose stored routes cannot be read.
type unreadableRoutes struct {
	database.Database
	err error
}

func (d unreadableRoutes) Admin(context.Context, bool) (database.AdminStore, error) {
	return nil, d.err
}

// grantingStore counts the shards that it gives out.
type grantingStore struct {
	relay.Store
	granted int
}

func (s *grantingStore) Acquire(context.Context, storage.Claim) (storage.Lease, error) {
	s.granted++
	return nil, nil
}

func TestAPrintingRelayTakesNoShardAfterItsCheckTimedOut(t *testing.T) {
	denied := &pgconn.PgError{Code: "42501"} // a role that can never check
	for lookErr, want := range map[error]int{context.DeadlineExceeded: 0, denied: 2} {
		store := &grantingStore{}
		printing := &printingStore{Store: store, db: unreadableRoutes{err: lookErr}}
		for shard := range 2 { // they share one look
			if _, err := printing.Acquire(t.Context(), storage.Claim{Shard: shard}); errors.Is(err, lookErr) != (want == 0) {
				t.Errorf("after %v, shard %d: %v", lookErr, shard, err)
			}
		}
		if store.granted != want {
			t.Errorf("after %v, the relay took %d shards, want %d", lookErr, store.granted, want)
		}
	}
}

// The route's destination would get the messages of all topics.
func TestToDoesNotWidenARouteAfterItsCheckTimedOut(t *testing.T) {
	store := memstore.New(memstore.Options{Shards: 1})
	if _, err := store.Acquire(t.Context(), storage.Claim{Route: "billing", Topics: []string{"orders"}, Owner: "other", TTL: time.Minute}); err != nil {
		t.Fatal(err)
	}
	for route, want := range map[string]error{"billing": errRefused, "new": nil} {
		c := &config.Config{Routes: []config.Route{{Name: route, At: "--to"}}}
		_, err := guard{}.admit(t.Context(), c, unreadableRoutes{err: context.DeadlineExceeded}, store, slog.New(slog.DiscardHandler))
		if !errors.Is(err, want) {
			t.Errorf("route %s: got %v, want %v", route, err, want)
		}
	}
}
