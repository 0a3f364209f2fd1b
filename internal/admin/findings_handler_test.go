package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

var (
	errNoFunction = fmt.Errorf(`%w topic "orders", type "refunded": deploy one, or add the option ignore=["refunded"]`, contract.ErrNoFunction)
	noFunction    = errNoFunction.Error()
)

// answersByType is a publisher with an error for each type.
type answersByType map[string]error

func (a answersByType) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		results[i].Err = a[m.Type]
	}
	return results
}

// asHandler gives the route a handler's destination, which a store in memory does not record.
type asHandler struct{ admin.Store }

func (h asHandler) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	s, err := h.Store.Status(ctx, o)
	s.Routes[0].Destinations = []string{"handler:mail"}
	return s, err
}

// runHandler lets a handler's route answer the messages, a second apart. Call it in fake time.
func runHandler(t *testing.T, answers answersByType, msgs ...outbox.Message) (status func() *admin.Status) {
	store := memstore.New(memstore.Options{})
	r, err := relay.New(relay.Config{Store: store, Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{{
		Name: "mail", Topics: []string{"orders"}, Publisher: answers, Retry: relay.RetryPolicy{Initial: time.Hour, Max: time.Hour},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(t.Context()) })
	t.Cleanup(running.Wait)
	for _, m := range msgs {
		tx := store.Begin()
		m.Topic = "orders"
		if err := errors.Join(outbox.NewWriter(store).Enqueue(t.Context(), tx, m), tx.Commit()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
	return func() *admin.Status {
		s, err := admin.New(asHandler{memstore.NewAdmin(store)}).Status(t.Context(), admin.StatusOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return &s
	}
}

func findingOfKind(s *admin.Status, kind admin.Kind) admin.Finding {
	all := s.Findings(0)
	if i := slices.IndexFunc(all, func(f admin.Finding) bool { return f.Kind == kind }); i >= 0 {
		return all[i]
	}
	return admin.Finding{}
}

func TestAMissingFunctionIsANoteDuringARollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := runHandler(t, answersByType{"refunded": outbox.Snooze(10*time.Second, errNoFunction)},
			outbox.Message{Key: "1", Type: "refunded"}, outbox.Message{Key: "1", Type: "closed"})
		for range 9 {
			time.Sleep(time.Minute)
			if all := status().Findings(0); len(all) != 1 || all[0].Kind != admin.KindNoFunction || all[0].Bad || all[0].Error != noFunction {
				t.Fatalf("during the rollout: %+v", all)
			}
		}
		time.Sleep(2 * time.Minute)
		if f := findingOfKind(status(), admin.KindNoFunction); !f.Bad {
			t.Errorf("after the rollout: %+v", f)
		}
	})
}

func TestOtherErrorsDoNotHideAMissingFunction(t *testing.T) {
	for title, answers := range map[string]answersByType{
		"messages wait":        {"refunded": outbox.Snooze(10*time.Second, errNoFunction), "paid": outbox.Retryable(errors.New("locked"))},
		"messages have failed": {"refunded": outbox.Permanent(errNoFunction), "paid": outbox.Permanent(errors.New("invalid"))},
	} {
		synctest.Test(t, func(t *testing.T) {
			status := runHandler(t, answers, outbox.Message{Key: "1", Type: "refunded"}, outbox.Message{Key: "2"},
				outbox.Message{Key: "3", Type: "paid"}, outbox.Message{Key: "4"})
			time.Sleep(30 * time.Second)
			s := status()
			if f := findingOfKind(s, admin.KindNoFunction); !strings.HasPrefix(f.Title, title) || f.Error != noFunction {
				t.Errorf("%s: %+v", title, s.Findings(0))
			}
			adminview.HideInStatus(s)
			if f := findingOfKind(s, admin.KindNoFunction); !strings.HasPrefix(f.Title, title) || strings.Contains(f.Text, "refunded") {
				t.Errorf("%s, with hidden errors: %+v", title, f)
			}
		})
	}
}

func TestTheNoteOnGivenUpMessagesLastsADay(t *testing.T) {
	s := &admin.Status{At: noon, Routes: []admin.RouteStatus{{Name: "charge"}}}
	workersClock := noon.Add(-3 * time.Hour)
	for owner, age := range map[string]time.Duration{"one": time.Hour, "two": 30 * time.Hour} {
		report, _ := json.Marshal(storage.Report{At: workersClock, Traffic: []storage.RouteReport{{Route: "charge", GivenUp: 2, GivenUpAt: workersClock.Add(-age)}}})
		s.AddReport(owner, noon, report)
	}
	if f := findingOfKind(s, admin.KindGivenUp); f.Bad || !strings.Contains(f.Text, "4 messages were given up") || !strings.Contains(f.Text, " 1h ago") {
		t.Errorf("%+v", f)
	}
	s.At = noon.Add(23*time.Hour + time.Second)
	if all := s.Findings(0); len(all) > 0 {
		t.Errorf("a day later: %+v", all)
	}
}
