package relay_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// scheduleFixture is a store that counts the calls for schedules, and a job that records its runs. Fake time begins at midnight, UTC.
type scheduleFixture struct {
	*memstore.Store
	t     *testing.T
	log   *lines
	calls atomic.Int64
	fault atomic.Pointer[error] // the answer to each call

	job    func(at string) error // nil: it succeeds at once
	giveUp bool

	mu               sync.Mutex
	began            []string // the time of each call's run
	running, overlap int
	latest           time.Duration // the longest time from a run's time to its call
}

func withSchedules(t *testing.T, test func(*testing.T, *scheduleFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // for jobs that a stop has left
		test(t, &scheduleFixture{Store: memstore.New(memstore.Options{Shards: 2}), t: t, log: &lines{}})
	})
}

func (f *scheduleFixture) Schedules() schedules.Table {
	return watchedSchedules{f.Store.Schedules(), f}
}

type watchedSchedules struct {
	schedules.Table
	f *scheduleFixture
}

func (w watchedSchedules) Read(ctx context.Context) ([]schedules.Row, time.Time, error) {
	w.f.calls.Add(1)
	if fault := w.f.fault.Load(); fault != nil {
		return nil, time.Time{}, *fault
	}
	return w.Table.Read(ctx)
}

func (f *scheduleFixture) handle(_ context.Context, _ *memstore.Tx, m outbox.Message) error {
	var run struct{ At time.Time }
	if err := json.Unmarshal(m.Payload, &run); err != nil {
		f.t.Error(err)
	}
	at := run.At.Format("15:04")
	if day := run.At.YearDay(); day != 1 {
		at = run.At.Format("Jan2 15:04")
	}
	f.mu.Lock()
	f.began, f.latest = append(f.began, at), max(f.latest, time.Since(run.At))
	f.overlap += f.running
	f.running++
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.running--
	}()
	if f.job == nil {
		return nil
	}
	return f.job(at)
}

// config has a handler for the topic cleanup, and its schedule unless expression is empty.
func (f *scheduleFixture) config(expression string) relay.Config {
	in := inbox.New(memstore.Inbox{Store: f.Store}, "cleanup", inbox.Options{Logger: quiet})
	if f.giveUp {
		in = in.GiveUp(func(_ context.Context, _ *memstore.Tx, m outbox.Message) error {
			f.t.Errorf("%s was given up", m.Payload)
			return nil
		})
	}
	route := relay.Route{Name: "cleanup", Topics: []string{"cleanup"}, Publisher: in.Publisher(f.handle)}
	config := relay.Config{Store: f, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(f.log, nil))}
	if expression != "" {
		config.Schedules = []relay.Schedule{{Topic: "cleanup", Cron: expression}}
	}
	return config
}

// start runs a relay until stop is called, or the test ends.
func (f *scheduleFixture) start(config relay.Config) (stop func()) {
	_, end := start(f.t, config)
	stop = sync.OnceFunc(func() { _ = end() })
	f.t.Cleanup(stop)
	return stop
}

// work runs a relay for a time.
func (f *scheduleFixture) work(expression string, d time.Duration) {
	stop := f.start(f.config(expression))
	time.Sleep(d)
	stop()
}

func (f *scheduleFixture) once(config relay.Config) relay.Result {
	f.t.Helper()
	r, err := relay.New(config)
	if err != nil {
		f.t.Fatal(err)
	}
	result, err := r.RunOnce(checkingInvariants(f.t.Context(), f.t))
	if err != nil {
		f.t.Fatal(err)
	}
	return result
}

func (f *scheduleFixture) wantRuns(want string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if got := strings.Join(f.began, ", "); got != want || f.overlap > 0 {
		f.t.Errorf("the runs were %s, with %d overlaps; want %s", got, f.overlap, want)
	}
}

func (f *scheduleFixture) wantParked(state outbox.State, want int64) {
	f.t.Helper()
	status, err := f.operator().Status(f.t.Context(), admin.StatusOptions{})
	if err != nil {
		f.t.Fatal(err)
	}
	if got, _ := status.Route("cleanup").Count(state); got != want {
		f.t.Errorf("%d messages are %s, want %d", got, state, want)
	}
}

func (f *scheduleFixture) operator() *admin.Admin { return admin.New(memstore.NewAdmin(f.Store)) }

func (f *scheduleFixture) retry(state outbox.State) {
	f.t.Helper()
	filter := admin.Filter{Route: "cleanup", States: []outbox.State{state}}
	if _, err := f.operator().Act(f.t.Context(), admin.Request{Action: admin.Retry, Filter: filter}); err != nil {
		f.t.Fatal(err)
	}
}

// wantProblem checks that status has one bad finding with that text in its title, or none if the text is empty.
func (f *scheduleFixture) wantProblem(text string) {
	f.t.Helper()
	status, err := f.operator().Status(f.t.Context(), admin.StatusOptions{})
	if err != nil {
		f.t.Fatal(err)
	}
	var titles []string
	for _, finding := range status.Findings(time.Minute) {
		if finding.Bad {
			titles = append(titles, finding.Title)
		}
	}
	if len(titles) != min(len(text), 1) || !strings.Contains(strings.Join(titles, ""), text) {
		f.t.Errorf("the problems are %q, want %q", titles, text)
	}
}
