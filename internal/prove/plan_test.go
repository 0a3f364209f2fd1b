package prove

import (
	"slices"
	"testing"
	"time"
)

func TestASeedRepeatsThePlan(t *testing.T) {
	plan := func(seed uint64) []step {
		p, err := NewPlan(Options{Seed: seed, Postgres: true, Lease: time.Second, Rounds: 2})
		if err != nil {
			t.Fatal(err)
		}
		return p.steps
	}
	if first := plan(7); !slices.Equal(first, plan(7)) || slices.Equal(first, plan(8)) {
		t.Error("the plan does not follow the seed")
	}
}
