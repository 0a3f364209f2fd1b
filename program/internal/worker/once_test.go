package worker

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/relay"
)

func TestOnceWaitsTwoLeasesForAnotherRunAfterItsOwnWork(t *testing.T) {
	const lease = 15 * time.Second
	busy := relay.Result{ShardsBusy: 1}
	sent := relay.Result{ShardsBusy: 1, Sent: 1}
	for name, runs := range map[string][]relay.Result{
		"messages were sent":          {sent},
		"a handler only snoozed":      {busy},
		"it had already begun a wait": {busy, sent},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &worker{parent: &parent{sender: newSender(io.Discard)}, config: &config.Config{Lease: lease}, log: slog.New(slog.DiscardHandler)}
			defer w.parent.close()
			var workEnded time.Time
			// The last of the runs is long. After it, the other run never gives up its shard.
			runOnce := func(context.Context) (relay.Result, error) {
				if len(runs) == 0 {
					return busy, nil
				}
				result := runs[0]
				runs = runs[1:]
				if len(runs) == 0 {
					time.Sleep(3 * lease)
					workEnded = time.Now()
				}
				return result, nil
			}
			err := w.runUntilIdle(t.Context(), runOnce, func() bool { return false })
			if waited := time.Since(workEnded); err != nil || waited != 2*lease {
				t.Errorf("%s: waited %v, want %v (%v)", name, waited, 2*lease, err)
			}
		})
	}
}
