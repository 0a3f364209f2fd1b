package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

type consumerFunc func(context.Context, inbox.Handler) error

func (f consumerFunc) Consume(ctx context.Context, handle inbox.Handler) error { return f(ctx, handle) }

// forgetter notes when it was called.
type forgetter struct {
	begun time.Time
	calls []time.Duration
}

func (f *forgetter) Forget(_ context.Context, consumer string, older time.Duration) (int64, error) {
	if consumer != "mail" || older != 30*24*time.Hour {
		return 0, errors.New("not asked for that")
	}
	if f.calls = append(f.calls, time.Since(f.begun)); len(f.calls) == 2 {
		return 0, errors.New("away")
	}
	return 1, nil
}

func TestForgetting(t *testing.T) {
	for keep, want := range map[time.Duration][]time.Duration{0: nil, 30 * 24 * time.Hour: {0, time.Hour, 2 * time.Hour}} {
		synctest.Test(t, func(t *testing.T) {
			store := &forgetter{begun: time.Now()}
			var log strings.Builder
			over := errors.New("it can never go on")
			var handled bool
			err := inbox.Forgetting{
				Consumer: consumerFunc(func(ctx context.Context, handle inbox.Handler) error {
					time.Sleep(2*time.Hour + time.Minute)
					return errors.Join(over, handle(ctx, outbox.Message{}))
				}),
				Store: store, Name: "mail", Keep: keep, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			}.Consume(t.Context(), func(context.Context, outbox.Message) error { handled = true; return nil })
			if !errors.Is(err, over) || !handled {
				t.Errorf("%v, handled: %t", err, handled)
			}
			if !slices.Equal(store.calls, want) {
				t.Errorf("kept for %v it forgets after %v, want %v", keep, store.calls, want)
			}
			if n := strings.Count(log.String(), "\n"); n != min(len(want), 1) || n == 1 && !strings.Contains(log.String(), "error=away") {
				t.Errorf("the log says %q", log.String())
			}
		})
	}
}

func TestForgettingRefusesAShortTime(t *testing.T) {
	never := consumerFunc(func(context.Context, inbox.Handler) error { t.Error("it consumes"); return nil })
	err := inbox.Forgetting{Consumer: never, Store: &forgetter{}, Name: "mail", Keep: 90}.Consume(t.Context(), nil)
	if err == nil || !strings.Contains(err.Error(), "Forgetting.Keep is 90ns, which is under an hour") {
		t.Errorf("error %v", err)
	}
}
