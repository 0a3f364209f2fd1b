// Package simulation runs whole relays through seeded plans of load, faults, deploys and operators' actions,
// and checks each run against docs/reference/guarantees.md. test/README.md says how to use and extend it.
package simulation

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

var planCount = flag.Int("plans", 0, "random plans for each backend; the default depends on "+testsize.EnvSize)

func TestMain(m *testing.M) {
	useGoClockInSQLite()
	m.Run()
}

func inFakeTime(t *testing.T, test func(*testing.T, backend)) {
	for _, b := range []backend{inMemory, sqliteFakeTime} {
		t.Run(b.name, func(t *testing.T) { test(t, b) })
	}
}

// onEachBackend runs a test in fake time, and from the second tier on also in real time.
func onEachBackend(t *testing.T, test func(*testing.T, backend)) {
	inFakeTime(t, test)
	var running sync.WaitGroup
	defer running.Wait()
	for _, b := range []backend{sqliteRealTime, postgres} {
		running.Go(func() {
			t.Run(b.name, func(t *testing.T) {
				testsize.Slow(t)
				test(t, b)
			})
		})
	}
	t.Run("mysql", func(t *testing.T) {
		mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
			t.Parallel()
			test(t, mysql(f))
		})
	})
}

// optionsFor trusts real time only in `make soak`, because an overloaded machine misses any deadline.
func optionsFor(b backend) options {
	return options{timed: b.fakeTime || testsize.Full()}
}

// together runs subtests a few at a time. In real time they mostly wait, so -parallel would allow too few.
func together(t *testing.T, b backend, names []string, test func(t *testing.T, i int)) {
	room := make(chan struct{}, 4)
	if b.fakeTime {
		room = make(chan struct{}, 2)
	}
	var running sync.WaitGroup
	for i, name := range names {
		if room <- struct{}{}; t.Failed() {
			break // shrinking is slow, and further failures would mostly be the same
		}
		running.Go(func() {
			defer func() { <-room }()
			t.Run(name, func(t *testing.T) { test(t, i) })
		})
	}
	running.Wait()
}

// firstSeeds explores only in `make soak`. Other runs have fixed seeds, so that a new failure means a changed relay.
func firstSeeds(t *testing.T) func(backend) int64 {
	if !testsize.Full() && os.Getenv(testsize.EnvSeed) == "" {
		return backend.firstSeedInCI
	}
	seed := testsize.Seed(t)
	return func(backend) int64 { return seed }
}

func TestRandomPlans(t *testing.T) {
	t.Parallel() // in real time, plans mostly wait
	firstSeed := firstSeeds(t)
	onEachBackend(t, func(t *testing.T, b backend) {
		first := firstSeed(b)
		var names []string
		for i := range b.plans() {
			names = append(names, fmt.Sprint(first+int64(i)))
		}
		var mu sync.Mutex
		messages, arrivals, empty := 0, 0, 0
		reached, finished, stalled := reach{}, 0, 0
		together(t, b, names, func(t *testing.T, i int) {
			w := verify(t, b, generate(first+int64(i)), optionsFor(b))
			mu.Lock()
			defer mu.Unlock()
			messages, arrivals = messages+len(w.messages), arrivals+w.arrivals
			if w.arrivals == 0 {
				empty++
			}
			finished++
			stalled += min(w.stalls, 1)
			reached.add(w)
		})
		if empty > len(names)/100 {
			t.Errorf("%d of %d plans deliver no message", empty, len(names))
		}
		if ranAll := len(names) >= b.plansInCI() && finished == len(names); ranAll && !t.Failed() {
			reached.require(t, b, finished)
		}
		t.Logf("%d plans, %d messages, %d arrivals; %d plans with stalls", len(names), messages, arrivals, stalled)
	})
}

func (b backend) plans() int {
	switch {
	case *planCount > 0:
		return *planCount
	case b.name == inMemory.name && testsize.Quick():
		return 12
	case !testsize.Full():
		return b.plansInCI()
	case b.name == inMemory.name:
		return 5000
	case b.fakeTime:
		return 300
	}
	return 100
}

// firstSeedInCI leaves out plans that wait for minutes in real time, because the relay's own waits do not shrink.
func (b backend) firstSeedInCI() int64 {
	if b.fakeTime {
		return 1
	}
	return 4
}

func (b backend) plansInCI() int {
	switch b.name {
	case inMemory.name:
		return 200
	case sqliteFakeTime.name:
		return 1
	case postgres.name:
		return 5
	}
	return 3
}

// secondBackends share the directed plans that name no backend. Each of those also runs in memory.
var secondBackends = []string{sqliteFakeTime.name, sqliteRealTime.name, postgres.name, mysql(mysqltest.MariaDB).name}

func TestDirectedPlans(t *testing.T) {
	t.Parallel()
	onEachBackend(t, func(t *testing.T, b backend) {
		if !b.fakeTime {
			testsize.Slow(t)
		}
		o := optionsFor(b)
		plans := slices.DeleteFunc(allDirected(), func(d directed) bool { return !d.runsOn(b) })
		var names []string
		for _, d := range plans {
			names = append(names, d.name)
		}
		together(t, b, names, func(t *testing.T, i int) {
			d := plans[i]
			isSecondBackend := b.name != inMemory.name && d.on == nil
			if isSecondBackend && d.long {
				testsize.Soak(t)
			}
			if isSecondBackend && !slices.Contains(testsize.OneOf(d.name, secondBackends...), b.name) {
				testsize.Matrix(t)
			}
			if isSecondBackend || d.long {
				testsize.Slow(t)
			}
			verify(t, b, d.plan, o)
		})
	})
}

// Each setting changes under load: to the end, with a rollback halfway, and with a rollback afterwards.
func TestRollingChanges(t *testing.T) {
	for _, change := range slices.Sorted(maps.Keys(changes)) {
		for rollbackAfter := range 3 {
			t.Run(fmt.Sprint(change, "/", rollbackAfter), func(t *testing.T) {
				changed := route{Settings: relay.Route{Name: "changed", Topics: topics}, Receiver: receiver{Retry: 15, Fail: 5}}
				verify(t, inMemory, plan{Shards: 4, Relays: 2, Routes: []route{plain[0], changed}, Steps: []step{
					{Do: load{Name: "m", Topics: []string{"a", "b", newTopic}, Count: 100, Keys: 10, Over: 20 * time.Second}},
					{2 * time.Second, deploy{Route: 1, Change: change, Overlap: 2 * time.Second, RollbackAfter: rollbackAfter}},
				}}, options{timed: true})
			})
		}
	}
}

// verify runs a plan, and fails the test after any violation.
func verify(t *testing.T, b backend, p plan, o options) *world {
	w := simulate(t, b, p, o)
	if len(w.errors) > 0 {
		t.Errorf("on %s with %s=%d\n%s", b.name, testsize.EnvSeed, p.Seed, diagnose(t, w))
	}
	return w
}

// shrinkTime is how long a failed plan is shrunk.
const shrinkTime = 2 * time.Minute

// diagnose describes a failed run by the simplest plan that breaks the same rule.
func diagnose(t *testing.T, w *world) string {
	original := w.errors[0]
	v, end := original, time.Now().Add(shrinkTime)
	shrink(w.plan, func(p plan) bool {
		if time.Now().After(end) {
			return false
		}
		again := simulate(t, w.backend, p, w.options)
		for _, other := range again.errors {
			if other.rule == v.rule {
				w, v = again, other
				return true
			}
		}
		return false
	})
	return fmt.Sprintf("%s\nshrunk to %s\n%s\n%s", original, v, literal(w.plan), excerpt(t, w, v))
}

// excerpt returns the log of a run. A long one is saved, and reduced to the events and the violation's key.
func excerpt(t *testing.T, w *world, v violation) string {
	const most = 200
	text := w.text()
	lines := strings.Split(text, "\n")
	if len(lines) <= most {
		return text
	}
	const root = "../../.."
	name := filepath.Join(".artifacts", "simulation", t.Name()+".log")
	must(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o755))
	must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
	lines = slices.DeleteFunc(lines, func(line string) bool {
		aboutMessages := strings.Contains(line, " sends ") || strings.Contains(line, " written") || strings.Contains(line, "operator: ")
		return aboutMessages && (v.message == nil || !strings.Contains(line, ","+v.message.key+")"))
	})
	return strings.Join(lines[:min(len(lines), most)], "\n") + "\nThe whole log is in " + name
}
