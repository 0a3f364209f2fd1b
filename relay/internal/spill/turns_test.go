package spill

import (
	"fmt"
	"testing"
)

func TestTurnsRememberOnlyRecentFlows(t *testing.T) {
	const owners = 10
	flow := func(i int) Owner { return Owner{Destination: fmt.Sprint(i)} }
	var turns Turns
	for i := range 1000 {
		turns.Use(flow(i), owners)
		if len(turns.last) > 4*owners {
			t.Fatalf("%d flows are remembered", len(turns.last))
		}
		for recent := max(i-2*owners+1, 0); recent <= i; recent++ {
			check(t, "last turn", turns.Last(flow(recent)), uint64(recent+1))
		}
	}
}
