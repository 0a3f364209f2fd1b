package webhook

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

func respondWithSnooze(status int, seconds, retryAfter string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Postrider-Snooze", seconds)
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
	}
}

func TestSnoozeLeavesTheURLOpen(t *testing.T) {
	const delay = 1500 * time.Millisecond
	for name, s := range map[string]*server{
		"header":    serve(t, respondWithSnooze(http.StatusTooManyRequests, "1.5", "600")),
		"unit":      serve(t, respondWithSnooze(http.StatusServiceUnavailable, "1.5s", "")),
		"httpinbox": receive(t, httpinbox.Config{}, func(context.Context, outbox.Message) error { return outbox.Snooze(delay, nil) }),
	} {
		p := open(t, s.to("/"))
		for range 2 {
			if err := send(t, p, 1)[0].Err; outbox.SnoozeDelay(err) != delay || contract.IsThrottled(err) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if n := len(s.got()); n != 2 {
			t.Errorf("%s: %d requests, want 2", name, n)
		}
	}
}

func TestInvalidSnoozeHeaderIsReported(t *testing.T) {
	for _, text := range []string{"soon", "-1", "NaN", "Inf", "1798560000"} {
		s := serve(t, respondWithSnooze(http.StatusInternalServerError, text, ""))
		if err := send(t, open(t, s.to("/")), 1)[0].Err; err == nil || outbox.SnoozeDelay(err) != 0 || !strings.Contains(err.Error(), "must be a number of seconds") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
