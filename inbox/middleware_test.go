package inbox_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

var errTest = errors.New("a test's")

func TestChainBeginsOutside(t *testing.T) {
	var order []string
	named := func(name string) inbox.Middleware {
		return func(handle inbox.Handler) inbox.Handler {
			return func(ctx context.Context, m outbox.Message) error {
				order = append(order, name)
				return handle(ctx, m)
			}
		}
	}
	handle := inbox.Chain(func(context.Context, outbox.Message) error { order = append(order, "handler"); return errTest }, named("first"), named("second"))
	if err := handle(t.Context(), outbox.Message{}); !errors.Is(err, errTest) {
		t.Error(err)
	}
	if diff := cmp.Diff([]string{"first", "second", "handler"}, order); diff != "" {
		t.Error(diff)
	}
}

func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heeds := func(ctx context.Context, _ outbox.Message) error { <-ctx.Done(); return ctx.Err() }
		begun := time.Now()
		err := inbox.Timeout(time.Minute)(heeds)(t.Context(), outbox.Message{})
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "took longer than 1m0s") || time.Since(begun) != time.Minute {
			t.Errorf("after %s: %v", time.Since(begun), err)
		}
		late := func(context.Context, outbox.Message) error { time.Sleep(time.Hour); return nil }
		if err := inbox.Timeout(time.Minute)(late)(t.Context(), outbox.Message{}); err != nil {
			t.Errorf("what is done is not: %v", err)
		}
		own := func(context.Context, outbox.Message) error { return context.DeadlineExceeded }
		if err := inbox.Timeout(time.Minute)(own)(t.Context(), outbox.Message{}); !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "has had") {
			t.Errorf("a time-out of its own: %v", err)
		}
	})
}

func TestRecover(t *testing.T) {
	err := inbox.Recover(func(context.Context, outbox.Message) error { panic("at the disco") })(t.Context(), outbox.Message{})
	p, ok := errors.AsType[*inbox.PanicError](err)
	if !ok || p.Value != "at the disco" || !strings.Contains(string(p.Stack), "TestRecover") || !strings.Contains(err.Error(), "at the disco") {
		t.Errorf("%v", err)
	}
}
