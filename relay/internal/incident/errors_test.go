package incident

import (
	"errors"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

var (
	errMessage = errors.New("bad message")
	errDown    = outbox.Unavailable(errors.New("down"))
	errLogin   = outbox.Refused(errors.New("wrong password"))
)

func TestASeriesShowsTheErrorThatMatters(t *testing.T) {
	for name, c := range map[string]struct {
		unavailable bool
		first, then error
		pause       time.Duration
		want        error
		count       int
		alarm       bool
	}{
		"the last one":                                {first: errDown, then: errMessage, want: errMessage, count: 2},
		"the cause of an outage":                      {unavailable: true, first: errDown, then: errMessage, want: errDown, count: 2},
		"the cause of an alarm":                       {first: errLogin, then: errMessage, want: errLogin, count: 2, alarm: true},
		"an alarm ends with its series":               {first: errLogin, pause: 2 * seriesEnds, then: errMessage, want: errMessage, count: 1},
		"unless the destination is still unavailable": {unavailable: true, first: errLogin, pause: 2 * seriesEnds, then: errMessage, want: errLogin, count: 1, alarm: true},
	} {
		e, now := NewDestinationErrors("amqp://shop:secret@rabbit"), time.Now()
		e.Add("", c.first, now)
		if c.unavailable {
			e.begin("", c.first, now)
		}
		e.Add("", c.then, now.Add(c.pause))
		got := e.Of("")
		if got.Err != c.want || got.Count != c.count || got.Alarm != c.alarm || got.Label != "amqp://shop:xxxxx@rabbit" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestOnlyAnOutageOutlastsItsErrors(t *testing.T) {
	e, now := NewDestinationErrors(""), time.Now()
	e.Add("away", errDown, now)
	e.begin("away", errDown, now)
	e.Add("there", errMessage, now)
	e.NoteDenied("there", errMessage, now)
	now = now.Add(seriesEnds)
	if got := e.List(now); len(got) != 2 || e.Of("there").Denied(now) != errMessage {
		t.Errorf("at the end of the series: %+v", got)
	}
	now = now.Add(time.Second)
	if got := e.List(now); len(got) != 1 || got[0].Label != "away" || e.Of("there").Denied(now) != nil {
		t.Errorf("after it: %+v", got)
	}
	e.End("away")
	if got := e.List(now); len(got) != 0 {
		t.Errorf("after the outage: %+v", got)
	}
}
