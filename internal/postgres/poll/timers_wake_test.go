package poll

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage/timers"
)

type fixedPass timers.Pass

func (p fixedPass) Fire(context.Context) (timers.Pass, error) { return timers.Pass(p), nil }

func TestFiredTimerEndsTheWaitForAnIdlePoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{pauses: newPauses(Config{MinInterval: time.Millisecond, MaxInterval: time.Second, IdleInterval: time.Hour, IdleAfter: time.Hour})}
		began := time.Now()
		s.watch.Store(&watch{pauses: s.pauses, interval: time.Hour, createdAt: began, lastPollEnd: began, wakeLeader: make(chan struct{}, 1)})
		go func() {
			for _, pass := range []fixedPass{{}, {Fired: 1}} {
				time.Sleep(time.Minute)
				_, _ = wakingFirer{pass, s}.Fire(t.Context())
			}
		}()
		if err := s.watch.Load().waitUntilDue(t.Context(), &lease{}); err != nil || time.Since(began) != 2*time.Minute {
			t.Errorf("the poll is due after %v: %v", time.Since(began), err)
		}
	})
}
