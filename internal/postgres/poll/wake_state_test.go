package poll

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWakeStates(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*watch)
		want   wakeState
	}{
		"nothing happens":           {func(*watch) {}, asleep},
		"a message came":            {func(w *watch) { w.pauses.noteMessages() }, busy},
		"a notification came":       {func(w *watch) { w.wake.listener.heardAt = time.Now() }, notified},
		"there is no listener":      {func(w *watch) { w.wake.listener = nil }, silent},
		"the listener has failed":   {func(w *watch) { w.wake.listener.stop() }, silent},
		"its test has not arrived":  {func(w *watch) { w.wake.listener.testSentAt = time.Now() }, silent},
		"a commit would not notify": {func(w *watch) { w.wake.commitNotifies = false }, silent},
		"a lease has just had work": {func(w *watch) { w.waiting = []*lease{{pollsBefore: w.polls}} }, silent},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatch(nil, "", 1, newPauses(Config{}))
			time.Sleep(time.Minute)
			l := &listener{heardAt: time.Now()}
			l.ctx, l.stop = context.WithCancel(t.Context())
			w.wake, w.lastResult.began = wake{listener: l, commitNotifies: true}, time.Now()
			time.Sleep(time.Millisecond)
			c.change(w)
			if got := w.state(); got != c.want {
				t.Errorf("%s: the state is %d, want %d", name, got, c.want)
			}
		})
	}
}
