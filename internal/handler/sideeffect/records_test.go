package sideeffect_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/handler/sideeffect"
)

// slowStore takes the same time for each round trip. It has no transactions.
type slowStore struct {
	inbox.Store[struct{}]
	latency    time.Duration
	mu         sync.Mutex
	recorded   []uuid.UUID
	roundTrips int
}

func (s *slowStore) AnyRecorded(_ context.Context, _ string, ids []uuid.UUID) (known bool, _ error) {
	s.roundTrip(func() {
		known = slices.ContainsFunc(ids, func(id uuid.UUID) bool { return slices.Contains(s.recorded, id) })
	})
	return known, nil
}

func (s *slowStore) RecordAll(_ context.Context, _ string, ids []uuid.UUID) error {
	s.roundTrip(func() { s.recorded = append(s.recorded, ids...) })
	return nil
}

func (s *slowStore) roundTrip(work func()) {
	time.Sleep(s.latency)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.roundTrips++
	work()
}

func TestOverlappingCallsShareRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 100
		store := &slowStore{latency: time.Millisecond}
		records := sideeffect.NewRecords[struct{}](store)
		var calls sync.WaitGroup
		for range messages {
			calls.Go(func() {
				id := uuid.New()
				err := records.Run(t.Context(), "mail", id, slog.Default(), func() error { return nil })
				store.mu.Lock()
				defer store.mu.Unlock()
				if err != nil || !slices.Contains(store.recorded, id) {
					t.Errorf("a call has ended without its record: %v", err)
				}
			})
		}
		calls.Wait()
		if store.roundTrips > 10 {
			t.Errorf("%d messages took %d round trips", messages, store.roundTrips)
		}
	})
}

func TestACallDoesNotWaitForTheSlowRoundTripsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency = 50 * time.Millisecond
		records := sideeffect.NewRecords[struct{}](&slowStore{latency: latency})
		var calls sync.WaitGroup
		for range 100 {
			calls.Go(func() {
				began := time.Now()
				err := records.Run(t.Context(), "mail", uuid.New(), slog.Default(), func() error { return nil })
				if took := time.Since(began); err != nil || took > 2*latency*11/10 {
					t.Errorf("two round trips took %v: %v", took, err)
				}
			})
			time.Sleep(700 * time.Microsecond)
		}
		calls.Wait()
	})
}

// readOnlyStore refuses to record until a time.
type readOnlyStore struct {
	slowStore
	until time.Time
}

var errReadOnly = errors.New("read-only")

func (s *readOnlyStore) InTx(context.Context, func(struct{}) error) error { return errReadOnly }

func (s *readOnlyStore) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	if time.Now().Before(s.until) {
		return errReadOnly
	}
	return s.slowStore.RecordAll(ctx, consumer, ids)
}

func TestARecordOutlastsAnOutageOfEightSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 50 { // the pauses are random
			store := &readOnlyStore{until: time.Now().Add(8 * time.Second)}
			err := sideeffect.NewRecords[struct{}](store).Run(t.Context(), "mail", uuid.New(), slog.Default(), func() error { return nil })
			if err != nil || len(store.recorded) != 1 {
				t.Fatalf("%d records: %v", len(store.recorded), err)
			}
		}
	})
}
