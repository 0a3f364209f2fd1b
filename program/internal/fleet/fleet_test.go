package fleet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/yield"
)

const lease = 15 * time.Second

// world is a roster in memory, and notes who serves what. A real server cannot run in fake time.
type world struct {
	t *testing.T

	mu        sync.Mutex
	databases map[string]string
	members   map[string]Member
	expires   map[string]time.Time
	away      bool
	dead      map[string]bool
	serving   map[string][]string // relays by database
	starts    int
	yields    map[string]func([]yield.Peer) (yield.State, bool) // by relay
}

func newWorld(t *testing.T, databases int) *world {
	w := &world{t: t, databases: map[string]string{}, members: map[string]Member{}, expires: map[string]time.Time{}, dead: map[string]bool{}, serving: map[string][]string{}}
	for i := range databases {
		w.databases[fmt.Sprint("db", i)] = "url"
	}
	return w
}

func (w *world) do(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) Look(_ context.Context, self Member, ttl time.Duration) (all []Member, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.away || w.dead[self.Name] {
		return nil, errors.New("away")
	}
	w.members[self.Name], w.expires[self.Name] = self, time.Now().Add(ttl)
	for name, m := range w.members {
		if time.Now().Before(w.expires[name]) {
			all = append(all, m)
		}
	}
	return all, nil
}

func (w *world) Leave(_ context.Context, name string) error {
	w.do(func() { delete(w.members, name) })
	return nil
}

// start runs a relay. It does not know the databases in lacks.
func (w *world) start(name string, perDatabase int, lacks ...string) (stop func()) {
	f := New(Config[string]{
		Name: name, Roster: w, Lease: lease, RelaysPerDatabase: perDatabase, Logger: slog.New(slog.DiscardHandler),
		Yield: w.yields[name],
		Same:  func(a, b string) bool { return a == b },
		Databases: func() (all map[string]string) {
			w.do(func() { all = maps.Clone(w.databases) })
			maps.DeleteFunc(all, func(name, _ string) bool { return slices.Contains(lacks, name) })
			return all
		},
		Serve: func(ctx context.Context, database, _ string) {
			w.do(func() { w.serving[database], w.starts = append(w.serving[database], name), w.starts+1 })
			<-ctx.Done()
			w.do(func() {
				w.serving[database] = slices.DeleteFunc(w.serving[database], func(r string) bool { return r == name })
			})
		},
	})
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { f.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	time.Sleep(100 * time.Millisecond) // relays do not look at the same moment
	return stop
}

// after lets time pass. Then each database must have so many living relays. It returns how many
// databases each relay has, and how many calls of Serve have begun since the last time.
func (w *world) after(d time.Duration, want int) (share map[string]int, starts int) {
	w.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	share = map[string]int{}
	for database := range w.databases {
		living := slices.DeleteFunc(slices.Clone(w.serving[database]), func(r string) bool { return w.dead[r] })
		if len(living) != want {
			w.t.Fatalf("%s has the relays %v, want %d", database, living, want)
		}
		for _, r := range living {
			share[r]++
		}
	}
	starts, w.starts = w.starts, 0
	return share, starts
}

func threeRelays(t *testing.T, test func(w *world, share map[string]int, stopA func())) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 100)
		stop := w.start("a", 1)
		w.start("b", 1)
		w.start("c", 1)
		share, _ := w.after(3*time.Second, 1)
		if min(share["a"], share["b"], share["c"]) < 20 {
			t.Fatalf("the shares are %v", share)
		}
		test(w, share, stop)
	})
}

func TestOnlyTheDatabasesOfADeadRelayMove(t *testing.T) {
	threeRelays(t, func(w *world, share map[string]int, _ func()) {
		w.do(func() { w.dead["a"] = true })
		if _, moved := w.after(lease*2/3, 1); moved != share["a"] {
			w.t.Errorf("%d databases have moved, want %d", moved, share["a"])
		}
	})
}

func TestAStoppedRelayIsReplacedAtOnce(t *testing.T) {
	threeRelays(t, func(w *world, _ map[string]int, stop func()) {
		stop()
		w.after(time.Second, 1)
	})
}

func TestNothingMovesBecauseHomeIsAway(t *testing.T) {
	threeRelays(t, func(w *world, _ map[string]int, _ func()) {
		w.do(func() { w.away = true })
		_, during := w.after(4*lease, 1)
		w.do(func() { w.away = false })
		if _, afterwards := w.after(2*lease, 1); during+afterwards > 0 {
			w.t.Errorf("%d databases moved while home was away, and %d afterwards", during, afterwards)
		}
	})
}

func TestDatabasesComeChangeAndGo(t *testing.T) {
	threeRelays(t, func(w *world, _ map[string]int, _ func()) {
		w.do(func() { w.databases["new"] = "url" })
		w.after(3*time.Second, 1)
		w.do(func() { w.databases["db1"] = "other"; delete(w.databases, "db2") })
		if _, starts := w.after(3*time.Second, 1); starts != 1 || len(w.serving["db2"]) > 0 {
			w.t.Errorf("%d starts, want 1; db2 has %v", starts, w.serving["db2"])
		}
	})
}

func TestStartWhileHomeIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10)
		w.away = true
		w.start("a", 1)
		w.start("b", 1)
		w.after(lease/2, 0)
		w.after(lease, 2)
		w.do(func() { w.away = false })
		w.after(3*time.Second, 1)
	})
}

func TestOnlyRelaysThatKnowADatabaseCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 20)
		w.start("a", 2, slices.Collect(maps.Keys(w.databases))...)
		for _, name := range []string{"b", "c", "d"} {
			w.start(name, 2)
		}
		w.after(3*time.Second, 2)
	})
}

// Relays of two versions must agree during a rollout.
func TestRanksNeverChange(t *testing.T) {
	shop := []string{"shop"}
	got := Rank([]Member{{Name: "a", Databases: shop}, {Name: "b", Databases: shop}, {Name: "c", Databases: shop}, {Name: "d", Databases: shop}}, "shop", 9)
	if want := []string{"a", "d", "c", "b"}; !slices.Equal(got, want) {
		t.Errorf("the ranks are %v, want %v", got, want)
	}
}
