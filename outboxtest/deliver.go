package outboxtest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Deliver passes the committed messages to the routes until none is left, including those that handlers
// enqueue. Pass the routes of your production relay: each Publisher receives the messages that match
// its Topics, one at a time, with the same fields as in production. Messages with the same key keep
// their order. Deliver returns the messages that each route received in this call, by route name.
//
// It fires due timers, and skips messages that have expired or are not due yet. It does not retry: any
// error fails the test. For a clock and retries, use [NewWorker]. db is as for [Drain].
//
// A route receives each message once, even across calls. Deliver records this in the inbox, under
// consumer names that begin with "outboxtest". It does not affect Drain, but handlers commit as in
// production.
func Deliver(t testing.TB, db any, routes ...relay.Route) map[string][]outbox.Message {
	t.Helper()
	return Schema("").Deliver(t, db, routes...)
}

// Deliver is like the function [Deliver], for this schema.
func (s Schema) Deliver(t testing.TB, db any, routes ...relay.Route) map[string][]outbox.Message {
	t.Helper()
	from, readers := s.openRoutes(t, db, routes)
	delivered := map[string][]outbox.Message{}
	for range mostRounds {
		new(timerClock).fire(t, from)
		idle := true
		for i, route := range routes {
			if taken := readers[i].takeCommitted(t, from); len(taken) > 0 {
				delivered[route.Name] = append(delivered[route.Name], taken...)
				idle = false
			}
		}
		if idle {
			return delivered
		}
	}
	t.Fatalf("outboxtest: new messages still come after %d rounds: do the handlers answer each other's messages?", mostRounds)
	return nil
}

// openRoutes returns the store and a reader for each route, or fails the test.
func (s Schema) openRoutes(t testing.TB, db any, routes []relay.Route) (store, []reader) {
	t.Helper()
	readers, err := readersOf(routes)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	from, err := s.open(t.Context(), db)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	return from, readers
}

// longLease lets the check of the routes accept a long Route.PublishTimeout.
const longLease = time.Hour

// unusedStore is the store of a relay that never runs. It has only the methods that relay.New calls.
type unusedStore struct{ relay.Store }

func (unusedStore) Coverage() coverage.Tables  { return nil }
func (unusedStore) Timers() timers.Firer       { return nil }
func (unusedStore) Schedules() schedules.Table { return nil }

// readersOf returns a reader for each route. It refuses the routes that a relay would refuse.
func readersOf(routes []relay.Route) (readers []reader, err error) {
	if _, err := relay.New(relay.Config{Store: unusedStore{}, Routes: routes, Lease: longLease}); err != nil {
		return nil, err
	}
	for _, route := range routes {
		wants, err := topics.Matcher(route.Topics)
		if err != nil {
			return nil, err
		}
		hash := sha256.Sum256([]byte(route.Name))
		readers = append(readers, reader{
			consumer: fmt.Sprintf("%s %x", drainConsumer, hash[:8]),
			wants:    wants,
			handle: func(ctx context.Context, m outbox.Message) error {
				return publish(contract.WithAttempts(ctx, []contract.Attempt{attemptOf(route, m, 1)}), route, m)
			},
		})
	}
	return readers, nil
}

// attemptOf returns what a relay would tell a handler.
func attemptOf(route relay.Route, m outbox.Message, number int) contract.Attempt {
	most := cmp.Or(retryPolicyOf(route, m).MaxAttempts, defaults.MaxAttempts)
	return contract.Attempt{Number: number, Last: number >= most, EnqueuedAt: m.CreatedAt}
}

// retryPolicyOf returns the route's policy, or the longer default for a message whose failure would block its key.
func retryPolicyOf(route relay.Route, m outbox.Message) relay.RetryPolicy {
	blocks := m.Key != "" && route.Order != relay.OrderNone && route.OnFailure != relay.Release && !schedules.IsRun(&m)
	if handler, ok := wrap.As[contract.HandlerPublisher](route.Publisher); ok {
		givesUp := handler.Inbox().GivesUp
		blocks = blocks && (givesUp == nil || !givesUp(contract.EventOf(&m)))
	}
	if blocks && route.Retry == (relay.RetryPolicy{}) {
		return relay.RetryPolicy{MaxAttempts: defaults.BlockingMaxAttempts, Max: defaults.BlockingRetryMax}
	}
	return route.Retry
}

// publish makes one call. The messages of a batch all have the same result.
func publish(ctx context.Context, route relay.Route, msgs ...outbox.Message) error {
	if route.PublishTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, route.PublishTimeout)
		defer cancel()
	}
	results := route.Publisher.Publish(ctx, msgs)
	if len(results) != len(msgs) {
		return fmt.Errorf("route %s: the publisher returned %d results, want %d", route.Name, len(results), len(msgs))
	}
	if err := results[0].Err; err != nil {
		return fmt.Errorf("route %s: %w", route.Name, err)
	}
	return nil
}
