package consume

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
)

// database is what a handler needs. Its errors can be probed.
type database struct{ back time.Time }

func (d *database) Error() string { return "connection refused" }

func (d *database) Probe(context.Context) error {
	if time.Now().Before(d.back) {
		return d
	}
	return nil
}

// visitors call the handler through a gate, each for one message, and report how often it
// was called for each and what became of it.
func visitors(g *Gate, n int, handle func(i int) error) (wait func() (calls []int, errs []error)) {
	calls, errs := make([]int, n), make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() {
			called, err := g.Call(nil, func() error { calls[i]++; return handle(i) })
			if errs[i] = err; !called {
				errs[i] = context.Canceled
			}
		})
	}
	return func() ([]int, []error) { running.Wait(); return calls, errs }
}

// An outage of an hour costs each message one call, and the log a line a minute.
func TestOutageWithProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var log strings.Builder
		g := NewGate(ctx, NewLog(ctx, slog.New(slog.NewTextHandler(&log, nil))))
		db := &database{time.Now().Add(time.Hour)}
		wait := visitors(g, 10, func(int) error {
			if err := db.Probe(ctx); err != nil {
				return outbox.Unavailable(err)
			}
			return nil
		})
		synctest.Wait()
		took := make(chan time.Time, 1)
		go func() { g.Await(); took <- time.Now() }()
		calls, errs := wait()
		for i := range calls {
			if calls[i] > 2 || errs[i] != nil {
				t.Errorf("message %d: %d calls, %v", i, calls[i], errs[i])
			}
		}
		if late := time.Since(db.back); late < 0 || late > 2*longestProbe {
			t.Errorf("they were handled %v after the end of the outage", late)
		}
		if at := <-took; at.Before(db.back) {
			t.Errorf("messages were taken %v before the end", db.back.Sub(at))
		}
		stop()
		g.Wait()
		for text, want := range map[string]int{"needs is unavailable": 1, "still unavailable": 60, "needs is available again": 1, "connection refused": 61, "after=1h0m": 1} {
			if n := strings.Count(log.String(), text); n != want {
				t.Errorf("the log says %q %d times, want %d", text, n, want)
			}
		}
	})
}

// Without a probe one message at a time is tried.
func TestOutageWithoutProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
		back := time.Now().Add(time.Hour)
		var running, trials atomic.Int32
		wait := visitors(g, 10, func(int) error {
			defer running.Add(-1)
			if others := running.Add(1) > 1; others && g.currentOutage() != nil && trials.Load() > 10 {
				t.Error("two messages are tried at the same time")
			}
			trials.Add(1)
			time.Sleep(time.Second)
			if time.Now().Before(back) {
				return outbox.Refused(errors.New("certificate has expired"))
			}
			return nil
		})
		_, errs := wait()
		if err := errors.Join(errs...); err != nil || time.Since(back) > 3*longestProbe {
			t.Errorf("%v after the end: %v", time.Since(back), err)
		}
		if n := trials.Load(); n < 100 || n > 2000 {
			t.Errorf("the handler was called %d times", n)
		}
		stop()
		g.Wait()
	})
}

// Where no message is left to try, the consumer may take some.
func TestOutageWithoutMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
		var v Visit
		g.Enter(&v, nil)
		g.Leave(&v, outbox.Unavailable(errors.New("away")))
		for range 3 { // the first requests find nothing
			if !g.Await() {
				t.Fatal("stopped")
			}
		}
		if called, err := g.Call(nil, func() error { return nil }); !called || err != nil || g.currentOutage() != nil && !g.Await() {
			t.Errorf("called: %v, %v", called, err)
		}
		stop()
		g.Wait()
	})
}

// One message for which the handler is never available does not keep the others, and it
// fails if it is a time-out.
func TestOneMessageAlone(t *testing.T) {
	for name, c := range map[string]struct {
		with error
		ends bool
	}{
		"unavailable": {outbox.Unavailable(errors.New("no route to this customer's server")), false},
		"a time-out":  {outbox.TimedOut(errors.New("no answer")), true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, stop := context.WithCancel(t.Context())
				g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
				bad := visitors(g, 1, func(int) error { return c.with })
				handled := 0
				for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); handled++ {
					if called, err := g.Call(nil, func() error { time.Sleep(10 * time.Millisecond); return nil }); !called || err != nil {
						t.Fatalf("called: %v, %v", called, err)
					}
				}
				if most := int(10 * time.Minute / (10 * time.Millisecond)); handled < most*95/100 {
					t.Errorf("%d others were handled, of %d", handled, most)
				}
				stop()
				if _, errs := bad(); errors.Is(errs[0], c.with) != c.ends {
					t.Errorf("it ends with %v", errs[0])
				}
				g.Wait()
			})
		})
	}
}

// The stop ends all waiting at once, and so does the end of a session.
func TestStopDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
		wait := visitors(g, 5, func(int) error { return outbox.Unavailable(&database{time.Now().Add(time.Hour)}) })
		time.Sleep(time.Minute)
		ended := make(chan struct{})
		close(ended)
		if called, _ := g.Call(ended, func() error { return nil }); called {
			t.Error("the handler was called during the outage")
		}
		begun := time.Now()
		stop()
		if _, errs := wait(); !errors.Is(errs[0], context.Canceled) || g.Await() {
			t.Errorf("after the stop: %v", errs[0])
		}
		g.Wait()
		if took := time.Since(begun); took > 0 {
			t.Errorf("the stop took %v", took)
		}
	})
}

// In lanes, too, what waits for the handler counts no delivery, and keeps its place.
func TestLanesDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, ended: map[string]int{}, busy: map[string]bool{}}
		back := time.Now().Add(time.Hour)
		all := make([]*delivery, 100)
		keys := map[string]int{}
		ctx, stop := context.WithCancel(t.Context())
		l := newLanes(ctx, func(_ context.Context, m outbox.Message) error {
			if time.Now().Before(back) {
				return outbox.Unavailable(errors.New("away"))
			}
			return all[m.Replay].handle(time.Millisecond)
		})
		for i := range all {
			key := string(rune('a' + i%7))
			all[i] = &delivery{world: w, m: outbox.Message{Replay: int64(i), Key: key}, at: keys[key], with: errors.New("no"), fails: i % tries}
			keys[key]++
			l.Add(key, all[i], 0)
		}
		time.Sleep(3 * time.Hour)
		stop()
		l.Wait()
		for _, d := range all {
			d.check()
		}
	})
}

// A handler that was at work when the outage began, and still succeeds, is no sign that
// the message which met the outage is to blame.
func TestSuccessDuringAnOutageBlamesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
		back := time.Now().Add(10 * time.Second)
		atWork := make(chan struct{})
		wait := visitors(g, 2, func(i int) error {
			if i == 1 { // slow, and without need of the database any more
				close(atWork)
				time.Sleep(time.Millisecond)
				return nil
			}
			<-atWork
			if time.Now().Before(back) {
				return outbox.TimedOut(errors.New("the server shuts down"))
			}
			return nil
		})
		if _, errs := wait(); errs[0] != nil || errs[1] != nil {
			t.Errorf("a message is blamed: %v", errs)
		}
		stop()
		g.Wait()
	})
}

// After the stop, a message whose handler is unavailable goes back without another call.
func TestNoSecondCallAfterTheStop(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	g := NewGate(ctx, NewLog(ctx, slog.New(slog.DiscardHandler)))
	calls, errs := visitors(g, 100, func(int) error { return outbox.Unavailable(&database{}) })()
	for i := range calls {
		if calls[i] != 1 || !errors.Is(errs[i], context.Canceled) {
			t.Fatalf("message %d: %d calls, %v", i, calls[i], errs[i])
		}
	}
}
