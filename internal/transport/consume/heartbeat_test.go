package consume

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Claims are renewed every third of their time, also after a renewal that took long.
func TestHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		began := time.Now()
		var at []time.Duration
		Heartbeat(ctx, func() time.Duration { return 30 * time.Second }, func(silent time.Duration) {
			if silent != 5*time.Second {
				t.Errorf("renews what is %v old", silent)
			}
			if at = append(at, time.Since(began)/time.Second); len(at) == 2 {
				time.Sleep(15 * time.Second) // no answer
			}
		})
		if want := []time.Duration{10, 20, 35, 45, 55}; !slices.Equal(at, want) {
			t.Errorf("renewed after %d s, want %d s", at, want)
		}
	})
}
