package relay_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/outdated"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// unusableStore fails before the relay has started.
type unusableStore struct {
	relay.Store
	err error
}

func (s unusableStore) Shards(context.Context) (int, error) { return 0, s.err }

func TestLogSaysWhyTheRelayDoesNotStart(t *testing.T) {
	for name, c := range map[string]struct {
		err          error
		message, fix string
	}{
		"unreachable":  {&net.OpError{Op: "dial", Err: errTest}, "the database cannot be reached", "check the database"},
		"not migrated": {outdated.NotMigrated{Err: errTest}, "the database is not migrated", "postrider migrate up"},
		"denied":       {errTest, "cannot read the outbox tables", "postrider doctor"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &lines{}
				store := unusableStore{memstore.New(memstore.Options{}), c.err}
				_, stop := start(t, relay.Config{Store: store, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
				time.Sleep(30 * time.Second)
				_ = stop()
				log.want(t, []string{"level=WARN", c.message, "fix=", c.fix})
			})
		})
	}
}

// rejecting starts a relay whose destination answers the key "bad" with the error, and accepts other keys.
func rejecting(t *testing.T, err error) (store *memstore.Store, log *lines, stop func() error) {
	store, log = memstore.New(memstore.Options{}), &lines{}
	route := orders(&membroker.Publisher{Broker: membroker.New(), Before: func(_ context.Context, m outbox.Message) error {
		if m.Key == "bad" {
			return err
		}
		return nil
	}})
	_, stop = start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
	return store, log, stop
}

func TestLogWarnsWhileAKeyIsDeniedAfterTheDestinationRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log, stop := rejecting(t, outbox.Ambiguous(outbox.Refused(contract.Denied(errors.New("403 Forbidden")))))
		enqueue(t, store, message("bad", 0))
		time.Sleep(10 * time.Second)
		for i := range 180 {
			enqueue(t, store, message("good", i))
			time.Sleep(time.Second)
		}
		_ = stop()
		text := strings.Join(log.with(""), "")
		_, afterwards, recovered := strings.Cut(text, "available again")
		warnings := strings.Count(afterwards, `level=WARN msg="some messages cannot be sent`)
		if !recovered || warnings < 2 || warnings > 4 || !strings.Contains(afterwards, `alarm=true error="403 Forbidden" fix=`) {
			t.Errorf("the log of three minutes:\n%s", text)
		}
	})
}

func TestLogFollowsAPoisonMessage(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		store, log, stop := rejecting(t, outbox.Retryable(errors.New("422 Unprocessable")))
		enqueue(t, store, message("bad", 0))
		time.Sleep(30 * time.Second)
		log.want(t, []string{"level=INFO", "retried automatically", "422 Unprocessable", "id="})
		time.Sleep(16 * time.Hour)
		_ = stop()
		warnings, reminders := log.with("level=WARN"), log.with("keep failing their attempts")
		if len(reminders) != 15 || len(warnings) != 16 || !strings.Contains(warnings[15], "postrider list --route orders --state failed") {
			t.Errorf("the warnings: %q", warnings)
		}
	})
}

func TestLogSummarizesTheSearchForAMessageThatCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
		fillOne(t, inner, 1, 50, noKey)
		for life := range 2 {
			store, dead := &faultyStore{Store: inner}, new(atomic.Bool)
			crashes := &membroker.Publisher{Broker: broker, Before: func(context.Context, outbox.Message) error {
				store.die()
				dead.Store(true)
				return outbox.Unavailable(errAway)
			}}
			_, stop := start(t, relay.Config{Store: store, Owner: fmt.Sprint("relay-", life), Lease: time.Second, Routes: []relay.Route{queues(mortal{crashes, dead})}})
			time.Sleep(2 * time.Second)
			_ = stop()
			time.Sleep(2 * time.Second)
		}
		log := &lines{}
		routes := []relay.Route{queues(&membroker.Publisher{Broker: broker})}
		_, stop := start(t, relay.Config{Store: inner, Routes: routes, Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(30 * time.Second)
		_ = stop()
		log.want(t, []string{"level=WARN", "the process crashed repeatedly", "crashes=2", "fix="})
	})
}
