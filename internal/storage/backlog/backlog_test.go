package backlog

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

// behind returns a route of the topic "own" that has not read so many numbers of each of 4 shards.
func behind(numbers int64) (r admin.RouteStatus) {
	for shard := range 4 {
		r.Add(admin.ShardStatus{Shard: shard, Topics: []string{"own"}, Position: 777, Tail: 777 + numbers})
	}
	return r
}

func table(isOwn func(seq int64) bool, looked *int) Reader {
	return func(windows []Window, found func(int, int, string, int64)) error {
		for _, w := range windows {
			for seq := w.First; seq <= w.Last; seq++ {
				topic := "other"
				if *looked++; isOwn(seq) {
					topic = "own"
				}
				found(w.Shard, w.Route, topic, 1)
			}
		}
		return nil
	}
}

func TestCountIsExactOrWithinATenth(t *testing.T) {
	oneIn := func(n uint64, run int64) func(int64) bool {
		return func(seq int64) bool { return rand.NewPCG(1, uint64(seq/run)).Uint64()%n == 0 }
	}
	for name, isOwn := range map[string]func(int64) bool{
		"all":            func(int64) bool { return true },
		"every sixth":    func(seq int64) bool { return seq%6 == 0 },
		"every 16th":     func(seq int64) bool { return seq%16 == 0 },
		"only the first": func(seq int64) bool { return seq < 30_000 },
		"one in 50":      oneIn(50, 1),
		"bursts":         oneIn(6, 100),
	} {
		for _, numbers := range []int64{1, mostOfRoute / 4, mostOfRoute/4 + 1, 500_000} {
			var want int64
			for seq := range numbers {
				if isOwn(778 + seq) {
					want += 4
				}
			}
			routes, looked := []admin.RouteStatus{behind(numbers)}, 0
			if err := Count(routes, table(isOwn, &looked)); err != nil {
				t.Fatal(err)
			}
			r := routes[0]
			right := r.Pending == want && r.PendingEstimated == 0
			if 4*numbers > mostOfRoute {
				right = math.Abs(float64(r.Pending-want)) <= float64(want)/10 && r.PendingEstimated == r.Pending
			}
			if !right || looked > mostOfRoute+100 {
				t.Errorf("%s of %d: %d pending, %d estimated, want %d; looked at %d", name, 4*numbers, r.Pending, r.PendingEstimated, want, looked)
			}
		}
	}
}

func TestManyRoutesShareTheWork(t *testing.T) {
	routes, looked := []admin.RouteStatus{behind(10)}, 0
	for range 100 {
		routes = append(routes, behind(1<<40))
	}
	if err := Count(routes, table(func(int64) bool { return false }, &looked)); err != nil || looked > mostOfAll {
		t.Errorf("looked at %d numbers: %v", looked, err)
	}
	if routes[0].Pending != 0 || routes[1].Pending != 1 || routes[1].PendingEstimated != 1 {
		t.Errorf("only a whole count proves that nothing waits: %+v", routes[:2])
	}
}

func TestAFailedCountLeavesAnEstimate(t *testing.T) {
	routes, slow := []admin.RouteStatus{behind(10)}, errors.New("too slow")
	err := Count(routes, func(_ []Window, found func(int, int, string, int64)) error { found(0, 0, "own", 1); return slow })
	if !errors.Is(err, slow) || routes[0].Pending != 40 || routes[0].PendingEstimated != 40 {
		t.Errorf("%+v, %v", routes[0], err)
	}
}
