package dueorder

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClockFollowsCorrectionsButNotSlowResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clock
		for _, step := range []struct{ offset, response time.Duration }{{time.Hour, 0}, {time.Hour, time.Minute}, {-time.Hour, 0}, {0, 0}} {
			sent := time.Now()
			time.Sleep(step.response)
			c.Observe(sent.Add(step.offset), sent)
			time.Sleep(time.Second)
			if got := time.Until(c.Now()); got != step.offset {
				t.Errorf("after %+v the offset is %v", step, got)
			}
		}
	})
}
