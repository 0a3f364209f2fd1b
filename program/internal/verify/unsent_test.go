package verify

import (
	"context"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

func TestAWaitingReplayFailsTheCheck(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		ids := w.send(12, order)
		w.stop()
		w.act(admin.Replay, ids...)
		w.handle(0, ids[:1])
		w.act(admin.Discard, ids[11])
		r := w.compare(counts{handled: 1, notSent: 11})
		if r.Replaying != 10 || !r.Failed() {
			w.t.Errorf("%+v", r.Report)
		}
		w.handle(time.Second, ids[1:11]) // replays get the grace period, too
		if r := w.compare(counts{handled: 11, notSent: 1}); r.Failed() {
			w.t.Errorf("%+v", r.Report)
		}
	})
}

// typeAsState gives each message that has a type the state of that name.
type typeAsState struct{ admin.Store }

func (s typeAsState) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	w, err := s.Store.Scan(ctx, scan)
	for i, m := range w.Items {
		if m.Type != "" {
			w.Items[i].State = outbox.State(m.Type)
		}
	}
	return w, err
}

func TestOfUnsentMessagesOnlyUnroutedOnesFailTheCheck(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.check.Store = typeAsState{w.check.Store}
		for _, state := range []string{"skipped", "pending", "failed", "expired"} {
			w.send(1, outbox.Message{Topic: "orders", Type: state})
		}
		if r := w.compare(counts{notSent: 3}); r.Waiting != 2 || r.Failed() {
			w.t.Errorf("%+v", r.Report)
		}
		w.send(4, outbox.Message{Topic: "orders", Type: "unrouted"})
		if r := w.compare(counts{notSent: 7}); r.Unrouted != 4 || !r.Failed() {
			w.t.Errorf("%+v", r.Report)
		}
	})
}

func TestSinceCountsFromTheScheduledTime(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.send(1, order)
		ids := w.send(3, outbox.Message{Topic: "orders", NotBefore: time.Now().Add(time.Minute)})
		w.check.Since = time.Now()
		time.Sleep(time.Minute)
		w.handle(10*time.Second, ids[1:]) // they were sent just now
		w.compare(counts{handled: 2, missing: 1})
		w.check.Start = w.check.Since
		w.compare(counts{})
	})
}
