package pacing

import (
	"math"
	"testing"
	"time"
)

func TestPace(t *testing.T) {
	type step struct {
		after    time.Duration
		accepted int
		refused  int // calls that have begun together
	}
	const s = time.Second
	for name, c := range map[string]struct {
		steps []step
		want  float64
	}{
		"no refusal, no limit":          {[]step{{accepted: 100}}, math.Inf(1)},
		"below what was accepted":       {[]step{{accepted: 100, refused: 1}}, 75},
		"the second before counts":      {[]step{{accepted: 100}, {after: s, accepted: 3, refused: 1}}, 75},
		"older seconds do not":          {[]step{{accepted: 100}, {after: 2 * s, refused: 1}}, 12},
		"calls together lower it once":  {[]step{{accepted: 100, refused: 16}}, 75},
		"a later call lowers it again":  {[]step{{refused: 1}, {refused: 1}}, 9},
		"time alone does not raise it":  {[]step{{refused: 1}, {after: 59 * s}}, 12},
		"success raises it, slowly":     {[]step{{refused: 1}, {accepted: 12}}, 12.5},
		"and then faster":               {[]step{{refused: 1}, {accepted: 200}}, 94},
		"it ends after a minute":        {[]step{{refused: 1}, {after: 60 * s}}, math.Inf(1)},
		"it never falls below one call": {[]step{{refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}, {refused: 1}}, 1},
	} {
		var p Pace
		now := time.Now()
		for _, step := range c.steps {
			now = now.Add(step.after)
			for range step.accepted {
				p.Accepted(now)
			}
			round := p.Began(now)
			for range step.refused {
				p.Refused(round, now)
			}
		}
		if got := p.rate(now); got < 0.99*c.want || got > 1.01*c.want {
			t.Errorf("%s: %.1f calls a second, want %.1f", name, got, c.want)
		}
	}
}

// Calls are spaced evenly. A quiet time saves none up.
func TestPaceSpacesCalls(t *testing.T) {
	var p Pace
	now := time.Now()
	p.Began(now)
	if p.Wait(now) > 0 {
		t.Error("a call waits although none was refused")
	}
	p.Refused(0, now)
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		now = now.Add(pause)
		p.Began(now)
		if got, want := p.Wait(now), time.Second/12-paceSlack; got != want {
			t.Errorf("after %v the next call waits %v, want %v", pause, got, want)
		}
	}
}
