package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// answerAsAsked answers with the status in the message's type. For 0 it closes the connection.
func answerAsAsked(w http.ResponseWriter, r *http.Request) {
	status, _ := strconv.Atoi(r.Header.Get("EventType"))
	if status == 0 {
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(status)
}

func TestAnswersThatCanMeanTheMessage(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, answerAsAsked).to("/hook", "max_calls=1"))
	for ambiguous, statuses := range map[bool][]int{
		true:  {0, 301, 401, 403, 404, 405, 408, 502, 504, 520, 524},
		false: {407, 429, 503, 521, 522, 523, 525, 526, 527, 530},
	} {
		for _, status := range statuses {
			msgs := brokertest.Orders(t, 2)
			msgs[0].Key, msgs[0].Type, msgs[1].Type = "", strconv.Itoa(status), "204"
			results := p.Publish(t.Context(), msgs)
			err := results[0].Err
			if err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable || outbox.IsAmbiguous(err) != ambiguous || outbox.IsUnsent(err) {
				t.Errorf("%d: want unavailable, ambiguous %t: %v", status, ambiguous, err)
			}
			if contract.IsDenied(err) != (status == 401 || status == 403) {
				t.Errorf("%d: denied is %t", status, contract.IsDenied(err))
			}
			if next := results[1].Err; (next == nil) != ambiguous {
				t.Errorf("the message after %d: %v", status, next)
			}
		}
	}
	unreached := open(t, "http://"+brokertest.ClosedAddr(t)+"/hook#allow=127.0.0.1&signed=false")
	if err := send(t, unreached, 1)[0].Err; err == nil || outbox.IsAmbiguous(err) {
		t.Errorf("without a connection: %v", err)
	}
}

func TestRetryAfterNoTimeChangesNothing(t *testing.T) {
	t.Parallel()
	for _, after := range []string{"0", time.Unix(0, 0).UTC().Format(http.TimeFormat)} {
		p := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", after)
			answerAsAsked(w, r)
		}).to("/hook"))
		for status, want := range map[string]brokertest.Class{
			"301": brokertest.Halted, "400": brokertest.Rejected, "403": brokertest.Halted, "413": brokertest.Permanent, "503": brokertest.Unavailable,
		} {
			msgs := brokertest.Orders(t, 1)
			msgs[0].Type = status
			brokertest.Wants(t, p.Publish(t.Context(), msgs), want, status)
		}
	}
}

func TestRefusedPayloadsFailAndTheOthersFlow(t *testing.T) {
	t.Parallel()
	store := memstore.New(memstore.Options{})
	enqueue := func(key, status string) {
		tx := store.Begin()
		must(t, outbox.NewWriter(store).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: key, Type: status}))
		must(t, tx.Commit())
	}
	for i := range 10 {
		enqueue(fmt.Sprint(i), []string{"502", "403", "401", "0"}[i%4])
	}
	r, err := relay.New(relay.Config{Store: store, Logger: slog.New(slog.DiscardHandler), Lease: time.Minute, Routes: []relay.Route{{
		Name: "hook", Topics: []string{"orders"}, Publisher: open(t, serve(t, answerAsAsked).to("/hook", "timeout=1m")), Retry: relay.RetryPolicy{MaxAttempts: 1},
	}}})
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- r.Run(ctx) }()
	defer func() { stop(); must(t, <-stopped) }()
	good, last := uint64(0), time.Now()
	brokertest.Until(t, "the ten have failed, and all others are sent", func() bool {
		stats := r.Stats().Routes
		if len(stats) == 0 || stats[0].Sent < good {
			return false
		}
		if stats[0].Failed < 10 && time.Since(last) > 100*time.Millisecond {
			enqueue("good", "204")
			good, last = good+1, time.Now()
		}
		return stats[0].Failed == 10
	})
}
