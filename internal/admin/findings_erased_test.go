package admin

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
)

func TestALeaseThatAnErasureEndsIsNoFinding(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]int{time.Second: 0, time.Hour: 1} {
		r := RouteStatus{Troubles: []storage.Trouble{{Class: "store", Shard: new(2), Since: now.Add(-age), Error: stored.ErasedError}}}
		if got := (routeCheck{RouteStatus: &r, now: now, maxAge: time.Minute}).stalledShards(); len(got) != want {
			t.Errorf("after %v: %+v", age, got)
		}
	}
}
