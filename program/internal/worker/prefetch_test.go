package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/relay"
)

// prefetchFixture is a relay with one handler of concurrency 2, in fake time. The test is its parent.
type prefetchFixture struct {
	*testing.T
	store   *memstore.Store
	relay   *relay.Relay
	timings *metrics.Timings
	parent  *parent
	stop    func()
	lines   chan output
	inHand  []output       // deliveries without a result, in their order
	handled map[string]int // successes by key
	sent    int            // messages enqueued
}

// noDatabase panics if it is used.
type noDatabase struct{ database.Database }

func (noDatabase) Records() *sideeffect.Records { return nil }

func withPrefetch(t *testing.T, test func(f *prefetchFixture)) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		f := &prefetchFixture{
			T: t, store: memstore.New(memstore.Options{Shards: 1}), timings: metrics.NewTimings(),
			parent: &parent{sender: newSender(out)}, lines: make(chan output, 1000), handled: map[string]int{},
		}
		go f.read(json.NewDecoder(in))
		w := &worker{
			parent: f.parent, log: slog.New(slog.DiscardHandler), start: start{Prefetch: true, Progress: true, Handlers: []handler{{Name: "billing"}}},
			config: &config.Config{Routes: []config.Route{{Name: "billing", Concurrency: 2}}},
		}
		publisher := f.timings.Publisher("billing", w.publishers(noDatabase{})[0])
		route := relay.Route{Name: "billing", Topics: []string{"orders"}, Concurrency: 2, Publisher: publisher}
		var err error
		if f.relay, err = relay.New(relay.Config{Store: f.store, Logger: w.log, Routes: []relay.Route{route}}); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(context.Background())
		f.stop = stop
		var running sync.WaitGroup
		running.Go(func() { _ = f.relay.Run(ctx) })
		defer func() {
			stop()
			f.respondToAll("ok")
			running.Wait()
			f.parent.close()
			_ = out.Close()
		}()
		time.Sleep(time.Second)
		test(f)
	})
}

func (f *prefetchFixture) read(lines *json.Decoder) {
	for line := (output{}); lines.Decode(&line) == nil; line = (output{}) {
		if line.Type == "deliver" {
			f.lines <- line
		}
	}
}

// receive takes the deliveries that come without any time passing.
func (f *prefetchFixture) receive() {
	synctest.Wait()
	for len(f.lines) > 0 {
		f.inHand = append(f.inHand, <-f.lines)
	}
}

// enqueue adds n messages, each with a key of its own.
func (f *prefetchFixture) enqueue(n int, expires time.Time) {
	f.Helper()
	tx := f.store.Begin()
	for range n {
		f.sent++
		m := outbox.Message{Topic: "orders", Key: fmt.Sprint(f.sent), Expires: expires}
		if err := outbox.NewWriter(f.store).Enqueue(f.Context(), tx, m); err != nil {
			f.Fatal(err)
		}
	}
	if err := tx.Commit(); err != nil {
		f.Fatal(err)
	}
	f.receive()
}

// respond ends the call at a position of inHand.
func (f *prefetchFixture) respond(at int, outcome string) {
	line := f.inHand[at]
	f.inHand = append(f.inHand[:at], f.inHand[at+1:]...)
	if line.Message.Attempt != 1 {
		f.Errorf("key %s has attempt %d", line.Message.Key, line.Message.Attempt)
	}
	if outcome == "ok" {
		f.handled[line.Message.Key]++
	}
	f.parent.calls.end(input{Call: line.Call, Outcome: outcome})
	f.receive()
}

func (f *prefetchFixture) respondToAll(outcome string) {
	for f.receive(); len(f.inHand) > 0; {
		f.respond(0, outcome)
	}
}

// startPrefetch leaves two calls running, six waiting, and more messages in the relay.
func (f *prefetchFixture) startPrefetch() {
	f.Helper()
	f.enqueue(quickStreak+20, time.Time{})
	for range quickStreak {
		f.wantInHand("run run")
		f.respond(0, "ok")
	}
	f.wantInHand("run run" + strings.Repeat(" 100ms", 6))
}

func (f *prefetchFixture) giveBackWaiting() {
	for range 6 {
		f.respond(2, "unstarted")
	}
}

// wantInHand compares how long each call may wait.
func (f *prefetchFixture) wantInHand(want string) {
	f.Helper()
	var got []string
	for _, line := range f.inHand {
		switch {
		case line.Prefetched == nil:
			got = append(got, "run")
		case line.Prefetched.Concurrency != 2:
			f.Fatalf("got %+v", line.Prefetched)
		default:
			got = append(got, fmt.Sprint(line.Prefetched.Wait, "ms"))
		}
	}
	if strings.Join(got, " ") != want {
		f.Fatalf("in hand: %q, want %q", got, want)
	}
}

// countedResults returns the sum of postrider_publish_results_total.
func (f *prefetchFixture) countedResults() (sum int) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(f.timings)
	families, err := registry.Gather()
	if err != nil {
		f.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == "postrider_publish_results_total" {
			for _, metric := range family.GetMetric() {
				sum += int(metric.GetCounter().GetValue())
			}
		}
	}
	return sum
}

// clients/node/test/prefetch.test.js sends the same fields to the package.
func TestPrefetchedCallSaysUntilWhenItMayStart(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		got, err := json.Marshal(f.inHand[2].Prefetched)
		want := fmt.Sprintf(`{"concurrency":2,"wait_ms":100,"until_ms":%d}`, time.Now().UnixMilli()+100)
		if err != nil || string(got) != want {
			f.Errorf("got %s, %v, want %s", got, err, want)
		}
	})
}

func TestUnstartedCallLeavesNoTrace(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		f.giveBackWaiting()
		f.wantInHand("run run")
		f.respondToAll("ok") // no time passes, so the route has not waited as for an outage
		for key := 1; key <= f.sent; key++ {
			if n := f.handled[fmt.Sprint(key)]; n != 1 {
				f.Errorf("key %d was handled %d times", key, n)
			}
		}
		if s := f.relay.Stats().Routes[0]; s.Unavailable != 0 || s.DuplicatesPossible != 0 {
			f.Errorf("got %+v", s)
		}
		if results := f.countedResults(); results != f.sent {
			f.Errorf("the metrics have %d results for %d messages", results, f.sent)
		}
	})
}

func TestUnstartedCallObeysTheRelay(t *testing.T) {
	for name, act := range map[string]func(f *prefetchFixture){
		"pause": func(f *prefetchFixture) { f.store.SetPaused("billing", true) },
		"stop":  func(f *prefetchFixture) { f.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			withPrefetch(t, func(f *prefetchFixture) {
				f.startPrefetch()
				act(f)
				time.Sleep(3 * time.Second)
				f.giveBackWaiting()
				f.respondToAll("ok")
				time.Sleep(time.Minute)
				f.receive()
				f.wantInHand("")
				if parked := f.store.Parked("billing"); len(f.handled) != quickStreak+2 || len(parked) > 0 {
					f.Errorf("%d handled, parked: %+v", len(f.handled), parked)
				}
			})
		})
	}
}

func TestUnstartedCallIsDeliveredAfterAPause(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		for _, paused := range []bool{true, false} {
			f.store.SetPaused("billing", paused)
			time.Sleep(3 * time.Second)
			if paused {
				f.giveBackWaiting()
			}
			f.respondToAll("ok")
		}
		if len(f.handled) != f.sent {
			f.Errorf("%d of %d messages were handled", len(f.handled), f.sent)
		}
	})
}

// A discard replaces the lease, so the calls are left behind, and those that are given back come again from the store.
func TestUnstartedCallIsDiscardedAlone(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		key := f.inHand[2].Message.Key
		seq, _ := strconv.ParseInt(key, 10, 64)
		changed, err := f.store.Operate(f.Context(), admin.Operation{Action: admin.Discard, Route: "billing", Seqs: []int64{seq}})
		if err != nil || len(changed) != 1 {
			f.Fatalf("discarded %v, %v", changed, err)
		}
		time.Sleep(3 * time.Second)
		f.giveBackWaiting()
		time.Sleep(prefetchWait)
		f.respondToAll("ok")
		if f.handled[key] != 0 || len(f.handled) != f.sent-1 {
			f.Errorf("without key %s of %d, these were handled: %v", key, f.sent, f.handled)
		}
	})
}

func TestFailureEndsThePrefetch(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		f.respond(0, "permanent")
		for range 7 {
			f.respond(0, "ok")
		}
		f.wantInHand("run run")
	})
}

func TestSlowHandlerGetsNoPrefetch(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.enqueue(2*quickStreak, time.Time{})
		for range quickStreak + 1 {
			time.Sleep(quickCall + time.Millisecond)
			f.respond(0, "ok")
			f.wantInHand("run run")
		}
	})
}

func TestMessageWithAnExpiryDoesNotWait(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.startPrefetch()
		f.respondToAll("ok")
		f.enqueue(2*quickStreak, time.Now().Add(time.Hour))
		f.wantInHand("run run" + strings.Repeat(" 0ms", 6))
		f.giveBackWaiting()
		for range quickStreak + 1 {
			f.respond(0, "ok")
			f.wantInHand("run run")
		}
	})
}

func TestWhichHandlersGetPrefetch(t *testing.T) {
	announced, plain := start{Prefetch: true, Progress: true}, config.Route{Concurrency: 8}
	if newPrefetcher(announced, handler{}, &plain) == nil {
		t.Error("a plain handler gets none")
	}
	for name, got := range map[string]*prefetcher{
		"not asked for":  newPrefetcher(start{Progress: true}, handler{}, &plain),
		"no progress":    newPrefetcher(start{Prefetch: true}, handler{}, &plain),
		"no transaction": newPrefetcher(announced, handler{Transaction: new(false)}, &plain),
		"batches":        newPrefetcher(announced, handler{BatchSize: new(10)}, &plain),
		"one at a time":  newPrefetcher(announced, handler{}, &config.Route{Concurrency: 1}),
		"tenants":        newPrefetcher(announced, handler{}, &config.Route{Concurrency: 8, TenantHeader: "tenant"}),
		"a rate":         newPrefetcher(announced, handler{}, &config.Route{Concurrency: 8, Rate: 10}),
		"a total rate":   newPrefetcher(announced, handler{}, &config.Route{Concurrency: 8, TotalRate: 10}),
	} {
		if got != nil {
			t.Errorf("%s: the handler gets prefetch", name)
		}
	}
}
