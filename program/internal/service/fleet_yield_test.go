package service

import (
	"testing"

	"github.com/postrider/postrider/internal/yield"
	"github.com/postrider/postrider/relay"
)

func TestWhatTheDatabasesOfAFleetShow(t *testing.T) {
	type databases = map[*relay.Relay][]relay.RouteStats
	one, two := new(relay.Relay), new(relay.Relay)
	sent := func(n uint64) []relay.RouteStats { return []relay.RouteStats{{DestinationsKnown: 1, Sent: n}} }
	away := func(name string) []relay.RouteStats {
		return []relay.RouteStats{{DestinationsKnown: 1, BreakerOpen: true, Stuck: true, Destinations: []relay.DestinationStats{{Name: name}}}}
	}
	y := fleetYield{routes: make([]fleetRoute, 1)}
	for _, step := range []struct {
		what string
		now  databases
		want yield.Facts
	}{
		{"one is stuck, two has had no message", databases{one: away(""), two: {{}}}, yield.Facts{Away: true, Stuck: true}},
		{"one has gone to another relay", databases{two: {{}}}, yield.Facts{Troubled: true}},
		{"the only destination works", databases{two: sent(1)}, yield.Facts{Sent: true}},
		{"only the destination of one is away", databases{one: away("queue"), two: sent(1)}, yield.Facts{Away: true}},
		{"one has gone, another destination works", databases{two: sent(2)}, yield.Facts{Sent: true, Troubled: true}},
	} {
		if got := y.facts(step.now)[0]; got != step.want {
			t.Errorf("%s: %+v, want %+v", step.what, got, step.want)
		}
	}
}
