package pacing

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var (
	errDown = errors.New("down")
	errHeld = errors.New("held")
)

func TestAFailingStoreGetsFewRequestsFromManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewStoreBackoff(errHeld)
		var requests atomic.Uint64
		ask := func() error {
			requests.Add(1)
			return errDown
		}
		_ = b.Do(t.Context(), ask)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var callers sync.WaitGroup
		for range 100 {
			callers.Go(func() { _ = b.Do(ctx, ask) })
		}
		callers.Wait()
		if n := requests.Load(); n < 10 || n > 40 {
			t.Errorf("%d requests in a minute, want one about every %v", n, MaxStorePause)
		}
	})
}

func TestWhichErrorsMeanThatTheStoreIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewStoreBackoff(errHeld)
		for i, step := range []struct {
			err         error
			cancelled   bool
			unavailable bool
			failures    uint64
		}{
			{err: errDown, cancelled: true},
			{err: errDown, unavailable: true, failures: 1},
			{err: errHeld, failures: 1},
			{err: errDown, unavailable: true, failures: 2},
			{failures: 2},
		} {
			ctx, cancel := context.WithCancel(t.Context())
			err := b.Do(ctx, func() error {
				if step.cancelled {
					cancel()
				}
				return step.err
			})
			cancel()
			if err != step.err || b.Unavailable() != step.unavailable || b.Failures() != step.failures {
				t.Errorf("step %d, %+v: error %v, away %v, %d failures", i, step, err, b.Unavailable(), b.Failures())
			}
		}
	})
}
