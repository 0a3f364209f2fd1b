package split

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestNoOrderOfEventsBreaksAPromiseInASplit(t *testing.T) {
	for _, messages := range [][2]int{{0, 3}, {1, 2}, {2, testsize.Pick(1, 2)}} {
		states, broken, way := instance{messages: messages}.explore()
		t.Logf("%d staying and %d moving messages: %d states", messages[staying], messages[moving], states)
		if broken != "" {
			t.Errorf("%s:\n%s", broken, way)
		}
	}
}

// With -v, this test prints each counter-example.
func TestEachRuleOfTheSplitIsNeeded(t *testing.T) {
	for planted, want := range map[mistake]string{
		noTrigger:          misplaced,
		triggerWithoutLock: misplaced,
		countBeforeGate:    misplaced,
		noGate:             misplaced,
		forwardKeepsNumber: lost,
		relaysRun:          repeated,
		tailWithoutLock:    misplaced,
		batchesCommit:      misplaced,
		noLastMove:         misplaced,
		lockBehindGate:     stuck,
		sequenceFromOne:    reused,
		cursorFromZero:     repeated,
		noUnsettled:        lost,
		tailIsFinal:        lost,
	} {
		t.Run(string(planted), func(t *testing.T) {
			_, broken, way := instance{messages: [2]int{staying: 1, moving: 2}, mistake: planted}.explore()
			t.Logf("%s:\n%s", broken, way)
			if broken != want {
				t.Errorf("the model finds %q, want %q", broken, want)
			}
		})
	}
}
