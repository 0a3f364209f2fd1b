package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// withHeld returns a Status whose route has had failed messages, and the held ones behind them, for an hour.
func withHeld(failed int64, held admin.Held) *admin.Status {
	s := parkedLook(0, 0, 0, parkedFor(outbox.StateFailed, failed, time.Hour))
	r := &s.Routes[0]
	r.OnFailure, r.Held = "hold", held
	if held.Messages > 0 {
		r.Parked = append(r.Parked, parkedFor(outbox.StateBlocked, held.Messages, time.Hour))
	}
	return s
}

func TestOneFindingSaysWhatFailedMessagesBlock(t *testing.T) {
	for _, c := range []struct {
		failed int64
		held   admin.Held
		want   string
	}{
		{2, admin.Held{}, "2 messages failed. Failed messages are kept"},
		{1, admin.Held{Keys: 1}, "1 message failed, and blocks its key. No later message of that key is waiting yet."},
		{1, admin.Held{Keys: 1, Messages: 3}, "1 message failed, and blocks its key. 3 messages of that key will wait until you act."},
		{9, admin.Held{Keys: 2, Messages: 10_000, AtLeast: true}, "9 messages failed, and 2 of them block their keys. More than 10,000 messages of those keys"},
	} {
		found := withHeld(c.failed, c.held).Findings(0)
		if len(found) != 1 || !found[0].Bad || !strings.HasPrefix(found[0].Text, c.want) {
			t.Fatalf("want only %q, got %+v", c.want, found)
		}
		for _, advice := range []string{"keeps the order", "release --route", "later messages of their keys continue"} {
			if strings.Contains(fmt.Sprint(found[0].Next), advice) != (c.held.Keys > 0) {
				t.Errorf("%+v: %q in %v", c.held, advice, found[0].Next)
			}
		}
	}
}

func TestHeldMessagesAreNotBlamedOnAnotherCause(t *testing.T) {
	for name, change := range map[string]func(*admin.RouteStatus){
		"between two single runs": func(r *admin.RouteStatus) { r.Orphaned = true },
		"a pause":                 func(r *admin.RouteStatus) { r.Paused, r.PausedAt = true, noon.Add(-time.Hour) },
		"a short outage": func(r *admin.RouteStatus) {
			r.Troubles = []storage.Trouble{{Class: "unavailable", Since: noon.Add(-time.Second)}}
		},
	} {
		s := withHeld(1, admin.Held{Keys: 1, Messages: 500})
		change(&s.Routes[0])
		for _, f := range s.Findings(0) {
			if f.Kind != admin.KindFailed && (f.Bad || strings.Contains(f.Text, "500")) {
				t.Errorf("%s: %+v", name, f)
			}
		}
	}

	s := withHeld(1, admin.Held{Keys: 1, Messages: 500})
	s.Routes[0].Pending, s.Routes[0].OldestPending = 7, noon.Add(-2*time.Minute)
	if late := s.Findings(0)[0]; !strings.Contains(late.Text, "7 messages are waiting, the oldest for 2m.") {
		t.Errorf("other messages are late: %s", late.Text)
	}
}
