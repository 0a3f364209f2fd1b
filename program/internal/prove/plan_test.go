package prove

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/config"
)

func TestASeedRepeatsThePlan(t *testing.T) {
	plan := func(seed uint64) []step {
		p, err := NewPlan(Options{Seed: seed, Kind: config.Postgres, Lease: time.Second, Rounds: 2})
		if err != nil {
			t.Fatal(err)
		}
		return p.steps
	}
	if first := plan(7); !slices.Equal(first, plan(7)) || slices.Equal(first, plan(8)) {
		t.Error("the plan does not follow the seed")
	}
}

func TestEachFaultIsDocumented(t *testing.T) {
	text, err := os.ReadFile("../../../docs/reference/prove.md")
	for _, name := range FaultNames() {
		if !strings.Contains(string(text), "`"+name+"`") {
			t.Errorf("prove.md lacks %s (%v)", name, err)
		}
	}
}
