package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// queued is an inbox whose transactions wait for a connection.
type queued struct {
	memstore.Inbox
	until time.Time
}

func (q queued) InTx(ctx context.Context, fn func(*memstore.Tx) error) error {
	select {
	case <-time.After(time.Until(q.until)):
		return q.Inbox.InTx(ctx, fn)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func publishOne(ctx context.Context, p outbox.Publisher) error {
	return p.Publish(ctx, []outbox.Message{{ID: uuid.New()}})[0].Err
}

func TestTimeoutDoesNotCountTheWaitForAConnection(t *testing.T) {
	inService(t, func(s *service) {
		var progress contract.Progress
		ctx := contract.WithCall(s.Context(), contract.Call{Progress: &progress})
		publisher := func(wait time.Duration) outbox.Publisher {
			billing := inbox.New(queued{memstore.Inbox{Store: s.store}, time.Now().Add(wait)}, "billing", inbox.Options{Logger: slog.New(slog.DiscardHandler)})
			return billing.Publisher(func(ctx context.Context, _ *memstore.Tx, _ outbox.Message) error {
				deadline, _ := ctx.Deadline()
				if reported, _ := progress.Deadline(); progress.Waiting() || time.Until(deadline) != time.Second || !reported.Equal(deadline) {
					s.Errorf("waiting: %v, deadline: %v, reported: %v", progress.Waiting(), deadline, reported)
				}
				derived, cancel := context.WithCancel(ctx)
				defer cancel()
				<-derived.Done()
				return derived.Err()
			}, inbox.Timeout(2*time.Second), inbox.Timeout(time.Second))
		}
		time.AfterFunc(20*time.Second, func() {
			if !progress.Waiting() {
				s.Error("the wait is not reported")
			}
		})
		err := publishOne(ctx, publisher(30*time.Second))
		if outbox.ClassOf(err) != outbox.ClassRetryable || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "longer than 1s") {
			s.Errorf("after a wait: %v", err)
		}
		err = publishOne(ctx, publisher(time.Hour))
		if outbox.ClassOf(err) != outbox.ClassUnavailable || outbox.IsTimeout(err) || !strings.Contains(err.Error(), "no database connection") {
			s.Errorf("without a connection: %v", err)
		}
	})
}

func TestRecordedChangesNothing(t *testing.T) {
	inService(t, func(s *service) {
		p := s.inbox("billing").Publisher(s.note("invoices"))
		m := outbox.Message{ID: uuid.New(), Key: "a", Payload: []byte("a1")}
		for _, want := range []bool{false, true} {
			if got, err := p.(contract.HandlerPublisher).Inbox().Recorded(s.Context(), m.ID); got != want || err != nil {
				s.Errorf("recorded: %v, %v; want %v", got, err, want)
			}
			s.must(p.Publish(s.Context(), []outbox.Message{m})[0].Err)
		}
		s.after(0, "invoices", "a1")
	})
}

func TestAbandonedHandlersAreBounded(t *testing.T) {
	inService(t, func(s *service) {
		var calls atomic.Int64
		resume := make(chan struct{})
		r := routeTo("billing", s.inbox("billing").Publisher(func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
			calls.Add(1)
			<-resume
			return s.note("invoices")(context.WithoutCancel(ctx), tx, m)
		}, inbox.Timeout(time.Second)))
		r.Concurrency = 1
		s.start(r)
		s.enqueue("a1", "b1", "c1", "d1", "e1")
		s.after(5*time.Minute, "invoices", "")
		s.counts(0, 4, 0)
		if route := s.relay.Stats().Routes[0]; calls.Load() != 4 || !route.BreakerOpen || !strings.Contains(route.LastError, "have not returned") {
			s.Errorf("%d calls, %+v", calls.Load(), route)
		}
		close(resume)
		s.after(time.Minute, "invoices", "a1 b1 c1 d1 e1")
	})
}

func TestErrorsOfAHandlerAreLoggedWithinALimit(t *testing.T) {
	inService(t, func(s *service) {
		var log bytes.Buffer
		text := "no stock"
		billing := inbox.New(memstore.Inbox{Store: s.store}, "billing", inbox.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		p := billing.Publisher(func(context.Context, *memstore.Tx, outbox.Message) error { return errors.New(text) })
		for range 50 {
			_ = publishOne(s.Context(), p)
		}
		for i := range 50 {
			text = fmt.Sprint("customer ", i)
			_ = publishOne(s.Context(), p)
		}
		if got := log.String(); strings.Count(got, "handler failed") != 10 || !strings.Contains(got, `error="customer 0" omitted=46`) {
			s.Errorf("the log of the first minute:\n%s", got)
		}
		time.Sleep(time.Minute)
		if _ = publishOne(s.Context(), p); !strings.Contains(log.String(), `error="customer 49" omitted=44`) {
			s.Errorf("the log after it:\n%s", &log)
		}
	})
}

// lineCounter counts the log lines that contain a text.
type lineCounter struct {
	text  string
	lines atomic.Int64
}

func (c *lineCounter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(c.text)) {
		c.lines.Add(1)
	}
	return len(line), nil
}

// run starts another relay, and lets it begin.
func (s *service) run(store relay.Store, log *lineCounter, route relay.Route) (r *relay.Relay, stop func()) {
	r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
	s.must(err)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) })
	s.Cleanup(running.Wait)
	synctest.Wait()
	return r, func() { cancel(); running.Wait() }
}

func TestRelaysOfOneProcessWarnOfHandlersWithTheSameName(t *testing.T) {
	inService(t, func(s *service) {
		warnings := &lineCounter{text: "same name"}
		start := func(store *memstore.Store, route, consumer string, want int64) (stop func()) {
			s.Helper()
			_, stop = s.run(store, warnings, routeTo(route, inbox.New(memstore.Inbox{Store: store}, consumer, inbox.Options{}).Publisher(s.note("notes"))))
			if got := warnings.lines.Swap(0); got != want {
				s.Errorf("route %s, inbox %s: %d warnings, want %d", route, consumer, got, want)
			}
			return stop
		}
		start(s.store, "billing", "billing", 0)()
		start(s.store, "billing", "billing", 0)
		start(s.store, "shipping", "shipping", 0)
		start(memstore.New(memstore.Options{}), "billing", "billing", 0)
		start(s.store, "billing", "other", 1)
		start(s.store, "other", "shipping", 1)
	})
}

// withoutTables is a store that has not been migrated.
type withoutTables struct{ relay.Store }

func (withoutTables) Shards(context.Context) (int, error) {
	return 0, errors.New("the tables are missing")
}

func TestRelayRepeatsWhyItsHandlersCannotStart(t *testing.T) {
	inService(t, func(s *service) {
		warnings := &lineCounter{text: "the tables are missing"}
		r, _ := s.run(withoutTables{s.store}, warnings, routeTo("billing", s.inbox("billing").Publisher(s.note("invoices"))))
		time.Sleep(5*time.Minute - time.Second)
		if n, routes := warnings.lines.Load(), r.Stats().Routes; n != 5 || len(routes) != 0 {
			s.Errorf("%d warnings in five minutes, and the routes %+v", n, routes)
		}
	})
}
