package relay_test

import (
	"context"
	"log/slog"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestManyFailedMessagesAreSummarized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{}), &lines{}
		route := picky(membroker.New(), func(_ context.Context, n int) error {
			if n%2 == 0 {
				return nil
			}
			return outbox.Permanent(errTest)
		})
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
		for n := range 90 {
			ownKeys(t, store, 2*n, 2*n+1)
			time.Sleep(time.Second)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		all, summaries := log.with("messages failed"), log.with("more messages failed")
		if len(all) != 12 || len(summaries) != 2 {
			t.Fatalf("%d lines with %d summaries, want 5 lines and a summary for each of two minutes", len(all), len(summaries))
		}
		sum, count := 0, regexp.MustCompile(` count=(\d+)`)
		for _, line := range all {
			n, _ := strconv.Atoi(count.FindStringSubmatch(line)[1])
			sum += n
		}
		if sum != 90 {
			t.Errorf("the lines count %d messages, want 90: %q", sum, all)
		}
	})
}
