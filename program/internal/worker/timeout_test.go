package worker

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// timeoutFixture delivers to a parent that only the test speaks for, in fake time.
type timeoutFixture struct {
	*testing.T
	publisher *publisher
	log       strings.Builder
}

func withTimeout(t *testing.T, timeout *millis, test func(f *timeoutFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &timeoutFixture{T: t}
		w := &worker{
			parent: &parent{sender: newSender(io.Discard)}, log: slog.New(slog.NewTextHandler(&f.log, nil)),
			start:  start{Progress: true, TimeoutOption: "timeoutSeconds", Handlers: []handler{{Name: "billing", Timeout: timeout}}},
			config: &config.Config{Routes: []config.Route{{Name: "billing"}}},
		}
		defer w.parent.close()
		f.publisher = w.publishers(noDatabase{})[0].(*publisher)
		test(f)
	})
}

// timesOut reports whether a call times out before parent returns. The parent then sends the result.
func (f *timeoutFixture) timesOut(parent func(cs *calls, number int64)) bool {
	ended := make(chan delivery)
	ctx := contract.WithCall(f.Context(), contract.Call{Progress: &contract.Progress{}})
	go func() { ended <- f.publisher.deliver(ctx, []outbox.Message{{}}) }()
	synctest.Wait()
	cs := &f.publisher.parent.calls
	parent(cs, cs.last)
	cs.end(input{Call: cs.last, Outcome: "error"})
	return (<-ended).timedOut
}

func runsFor(d time.Duration) func(*calls, int64) {
	return func(*calls, int64) { time.Sleep(d) }
}

func TestDefaultTimeoutCancelsAfterTenMinutesAndIsLoggedOnce(t *testing.T) {
	withTimeout(t, nil, func(f *timeoutFixture) {
		if f.timesOut(runsFor(10*time.Minute)) || f.log.Len() > 0 {
			f.Errorf("a call within the timeout was cancelled: %s", &f.log)
		}
		for range 2 {
			if !f.timesOut(runsFor(10*time.Minute + time.Second)) {
				f.Error("a hung call was not cancelled")
			}
		}
		if text := f.log.String(); strings.Count(text, "level=ERROR") != 1 || !strings.Contains(text, "set timeoutSeconds") {
			f.Errorf("want one error that names the option:\n%s", text)
		}
	})
}

func TestDefaultTimeoutStartsWithTheHandler(t *testing.T) {
	withTimeout(t, nil, func(f *timeoutFixture) {
		for runs, want := range map[time.Duration]bool{9 * time.Minute: false, 11 * time.Minute: true} {
			got := f.timesOut(func(cs *calls, number int64) {
				cs.setWaiting([]int64{number})
				time.Sleep(time.Hour)
				cs.begin(number)
				time.Sleep(runs)
			})
			if got != want {
				f.Errorf("after a wait and a run of %s, timed out is %v", runs, got)
			}
		}
	})
}

func TestTimeoutOfZeroIsNoLimit(t *testing.T) {
	withTimeout(t, new(millis), func(f *timeoutFixture) {
		if f.timesOut(runsFor(24 * time.Hour)) {
			f.Error("the call was cancelled")
		}
	})
}
