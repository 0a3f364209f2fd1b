package fleet

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/yield"
)

// checking starts a relay whose check fails while down is true.
func (w *world) checking(name string, down *atomic.Bool, lacks ...string) (*yield.Choice, func()) {
	health, choice := yield.NewHealth(func(context.Context) error {
		if down.Load() {
			return errors.New("connection refused")
		}
		return nil
	}), new(yield.Choice)
	go health.Run(w.t.Context())
	w.yields = map[string]func([]yield.Peer) (yield.State, bool){name: func(peers []yield.Peer) (yield.State, bool) {
		own := health.Observe(yield.Facts{Away: down.Load()}, peers)
		yielded, _ := choice.Step(own, peers, slog.New(slog.DiscardHandler))
		return own.State, yielded
	}}
	return choice, w.start(name, 1, lacks...)
}

func TestARelayThatCannotSendYieldsItsDatabases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 12)
		var aDown, bDown atomic.Bool
		_, stopA := w.checking("a", &aDown, "db0")
		w.checking("b", &bDown)
		even, _ := w.after(10*time.Second, 1)
		step := func(what string, d time.Duration, ofB int) (starts int) {
			t.Helper()
			share, starts := w.after(d, 1)
			if share["b"] != ofB {
				t.Errorf("%s: the shares are %v, want %d for b", what, share, ofB)
			}
			return starts
		}
		if even["b"] < 2 || even["a"] == 0 {
			t.Fatalf("the shares are %v", even)
		}

		aDown.Store(true)
		bDown.Store(true)
		starts := step("no relay can send", 5*time.Minute, even["b"])
		aDown.Store(false)
		bDown.Store(false)
		if starts += step("the outage is over", time.Minute, even["b"]); starts > 0 {
			t.Errorf("%d databases have moved", starts)
		}

		bDown.Store(true)
		step("b keeps only what a does not know", 25*time.Second, 1)
		if starts := step("it stays so", 5*time.Minute, 1); starts > 0 {
			t.Errorf("%d databases have moved", starts)
		}
		bDown.Store(false)
		step("b has recovered", 10*time.Second, even["b"])

		var always atomic.Bool
		always.Store(true)
		newcomer, stop := w.checking("c", &always)
		for range 300 {
			if newcomer.Status().Problem == "" {
				t.Fatal("a newcomer that cannot send counts as ready")
			}
			time.Sleep(100 * time.Millisecond)
		}
		step("the newcomer has yielded", 0, even["b"])
		stop()

		w.do(func() { w.away = true })
		bDown.Store(true)
		step("home is away", time.Minute, even["b"])
		w.do(func() { w.away = false })
		step("home is back", 40*time.Second, 1)
		stopA()
		step("b is the last one", 5*time.Second, 12)
	})
}
