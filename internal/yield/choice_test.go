package yield

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// A stuck relay has yielded, and comes back early. Then a relay that can send appears.
func TestRelayThatCameBackEarlyYieldsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile []Peer
		isPrompt  bool
	}{
		"after the others have crashed":          {nil, true},
		"after they were replaced":               {[]Peer{{State: Unknown}}, true},
		"after they have failed in the same way": {[]Peer{{State: Stuck}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var choice Choice
				health, healthy := NewHealth(nil), []Peer{{State: Sends}}
				failFor := func(seconds int, peers []Peer) (yielded bool) {
					for range seconds {
						time.Sleep(time.Second)
						own := View{State: Stuck, failing: true, failedAt: time.Now(), health: health}
						yielded, _ = choice.Step(own, peers, slog.New(slog.DiscardHandler))
					}
					return yielded
				}
				if !failFor(12, healthy) || failFor(1, c.meanwhile) {
					t.Fatal("the relay has not yielded and come back")
				}
				if yielded := failFor(12, healthy); yielded != c.isPrompt {
					t.Errorf("it has yielded again: %t", yielded)
				}
			})
		})
	}
}
