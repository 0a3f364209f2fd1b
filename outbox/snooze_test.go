package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestSnoozeDelay(t *testing.T) {
	snooze := outbox.Snooze(time.Minute, outbox.Unavailable(context.DeadlineExceeded))
	for err, want := range map[error]time.Duration{
		nil:                               0,
		outbox.Retryable(errors.New("x")): 0,
		snooze:                            time.Minute,
		fmt.Errorf("bill: %w", snooze):    time.Minute,
		outbox.Unsent(snooze):             time.Minute,
		outbox.Permanent(snooze):          0,
		outbox.Snooze(-time.Hour, nil):    100 * time.Millisecond,
		outbox.Snooze(math.MaxInt64, nil): 3650 * 24 * time.Hour,
	} {
		if got := outbox.SnoozeDelay(err); got != want {
			t.Errorf("%v: got %v, want %v", err, got, want)
		}
	}
	if !errors.Is(snooze, context.DeadlineExceeded) || snooze.Error() != "snoozed for 1m0s: context deadline exceeded" {
		t.Errorf("%q lacks its reason", snooze)
	}
}
