package relay_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// These test what can happen between a handler's last attempt and its give-up function.

// commits notes which function has succeeded with which payload.
type commits struct {
	mu    sync.Mutex
	lines []string
}

// publisher has a handler and a give-up function that both run call.
func (c *commits) publisher(store *memstore.Store, call func(context.Context, outbox.Message) error) outbox.Publisher {
	function := func(name string) func(context.Context, *memstore.Tx, outbox.Message) error {
		return func(ctx context.Context, _ *memstore.Tx, m outbox.Message) error {
			if err := call(ctx, m); err != nil {
				return err
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.lines = append(c.lines, fmt.Sprintf("%s %s", name, m.Payload))
			return nil
		}
	}
	return inbox.New(memstore.Inbox{Store: store}, "charge", inbox.Options{Logger: quiet}).GiveUp(function("give up")).Publisher(function("handle"))
}

func (c *commits) want(t *testing.T, lines ...string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := slices.Sorted(slices.Values(c.lines)); !slices.Equal(got, lines) {
		t.Errorf("committed: %q, want %q", got, lines)
	}
}

// declinesAfter returns a call in which the handler fails after a time, and the give-up function succeeds.
func declinesAfter(takes time.Duration) func(context.Context, outbox.Message) error {
	return func(ctx context.Context, _ outbox.Message) error {
		if inbox.AttemptOf(ctx).Failure != nil {
			return nil
		}
		time.Sleep(takes)
		return errors.New("declined")
	}
}

func TestARunIsGivenUpAlthoughThereIsANewerOne(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		var c commits
		config := f.config("1,2 * * * *")
		config.Routes[0].Publisher, config.Routes[0].Retry.MaxAttempts = c.publisher(f.Store, declinesAfter(70*time.Second)), 1
		f.start(config)
		time.Sleep(10 * time.Minute)
		c.want(t, `give up {"at":"2000-01-01T00:01:00Z"}`, `give up {"at":"2000-01-01T00:02:00Z"}`)
	})
}

// With a timeout, the last attempt runs on after the discard.
func TestAMessageThatIsDiscardedInItsLastAttemptIsNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c commits
		store := memstore.New(memstore.Options{Shards: 1})
		enqueue(t, store, message("k", 1))
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{{
			Name: "charge", Topics: []string{"**"}, Publisher: c.publisher(store, declinesAfter(10*time.Second)),
			PublishTimeout: time.Minute, Retry: relay.RetryPolicy{MaxAttempts: 2, Initial: time.Second},
		}}})
		time.Sleep(14 * time.Second)
		request := admin.Request{Action: admin.Discard, By: "anna", Filter: admin.Filter{Route: "charge", States: []outbox.State{outbox.StateRetrying}}}
		_, err := admin.New(memstore.NewAdmin(store)).Act(t.Context(), request)
		time.Sleep(time.Minute)
		if err := errors.Join(err, stop()); err != nil {
			t.Error(err)
		}
		c.want(t)
	})
}

// The first message crashes its process in both functions. The others take longer, and succeed.
func TestAGiveUpFunctionRunsInNoOtherMessagesTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c commits
		store := memstore.New(memstore.Options{Shards: 1})
		enqueue(t, store, message("a", 1), message("b", 2), message("c", 3))
		for range 6 {
			process := &deployedWorker{Store: store, d: &deployment{}}
			publisher := c.publisher(store, func(ctx context.Context, m outbox.Message) error {
				time.Sleep(100 * time.Millisecond)
				if m.Key == "a" {
					process.dead.Store(true)
				}
				time.Sleep(200 * time.Millisecond)
				if process.dead.Load() {
					<-ctx.Done()
				}
				return ctx.Err()
			})
			route := relay.Route{Name: "charge", Topics: []string{"**"}, Publisher: publisher, Retry: relay.RetryPolicy{MaxAttempts: 1}}
			_, stop := start(t, relay.Config{Store: process, Routes: []relay.Route{route}})
			time.Sleep(time.Minute)
			_ = stop() // it may be dead
		}
		c.want(t, "handle 2", "handle 3")
	})
}
