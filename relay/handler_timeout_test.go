package relay_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

const defaultTimeoutLog = "a call has reached the default timeout"

// hangsAtFirst waits for its cancellation in the first attempt of the messages whose key begins with "hung".
func hangsAtFirst(ctx context.Context, m outbox.Message) error {
	if strings.HasPrefix(m.Key, "hung") && inbox.AttemptOf(ctx).Number == 1 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestHungCallIsRetriedAfterTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logFixture
		store := memstore.New(memstore.Options{Shards: 1})
		numbers(t, store, 2, "hung")
		r, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: []relay.Route{newPool(t, 10).route("billing", hangsAtFirst)}})
		defer stop()
		time.Sleep(10*time.Minute - time.Second)
		if s := r.Stats().Routes[0]; s.Retried != 0 || strings.Contains(log.String(), "fix=") {
			t.Errorf("within the timeout, %d calls were retried, and the log is:\n%s", s.Retried, &log)
		}
		time.Sleep(5 * time.Second)
		if s := r.Stats().Routes[0]; s.Retried != 1 || s.Sent != 1 {
			t.Errorf("after the timeout, %d calls were retried and %d sent, want 1 of each", s.Retried, s.Sent)
		}
		time.Sleep(11 * time.Minute)
		text := log.String()
		if r.Stats().Routes[0].Sent != 2 || strings.Count(text, `level=ERROR msg="`+defaultTimeoutLog) != 1 || !strings.Contains(text, "HandlerOptions.Timeout") {
			t.Errorf("want two messages sent, and one error that names the option:\n%s", text)
		}
	})
}

func TestOneHungCallInTwentyDoesNotStopTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		for n := range 400 {
			key := fmt.Sprint(n)
			if n%20 == 0 {
				key = "hung" + key
			}
			enqueue(t, store, message(key, n))
		}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{newPool(t, 20).route("billing", hangsAtFirst)}})
		defer stop()
		time.Sleep(31 * time.Minute)
		if s := r.Stats().Routes[0]; s.Sent != 400 || s.Retried != 20 {
			t.Errorf("%d messages were sent and %d retried, want 400 and 20", s.Sent, s.Retried)
		}
	})
}

func TestDefaultTimeoutIsLoggedForACallThatNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logFixture
		store, finish := memstore.New(memstore.Options{Shards: 1}), make(chan struct{})
		numbers(t, store, 1, "")
		route := newPool(t, 10).route("billing", func(context.Context, outbox.Message) error { <-finish; return nil })
		_, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: []relay.Route{route}})
		defer stop()
		defer close(finish)
		time.Sleep(10*time.Minute + time.Second)
		if !strings.Contains(log.String(), defaultTimeoutLog) {
			t.Errorf("the log is:\n%s", &log)
		}
	})
}

func TestOwnTimeoutReplacesTheDefault(t *testing.T) {
	for name, c := range map[string]struct {
		around         []inbox.Middleware
		publishTimeout time.Duration
	}{
		"Timeout":        {around: []inbox.Middleware{inbox.Timeout(time.Hour)}},
		"NoTimeout":      {around: []inbox.Middleware{inbox.Timeout(inbox.NoTimeout)}},
		"PublishTimeout": {publishTimeout: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				numbers(t, store, 1, "")
				route := newPool(t, 10).route("billing", taking(11*time.Minute), c.around...)
				route.PublishTimeout = c.publishTimeout
				r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
				defer stop()
				time.Sleep(12 * time.Minute)
				if r.Stats().Routes[0].Sent != 1 {
					t.Error("the call was cancelled")
				}
			})
		})
	}
}
