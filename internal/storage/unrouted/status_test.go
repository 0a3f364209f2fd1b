package unrouted

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
)

func TestARolloutBecomesAProblem(t *testing.T) {
	began := time.Now()
	c, s := &coverage.Cursor{Now: began.UnixMicro()}, &admin.Status{Relays: []admin.RelayStatus{{Owner: "mail"}, {Owner: "sms"}}}
	for _, name := range []string{"mail", "sms", "mail"} {
		c.Subscribe(coverage.Subscriber{Owner: name, Topics: []string{name}, Lease: time.Minute}, 0)
	}
	for age, bad := range map[time.Duration]bool{9 * time.Minute: false, 11 * time.Minute: true} {
		s.At = began.Add(age)
		if found := rollout(s, c); len(found) != 1 || found[0].Bad != bad {
			t.Errorf("after %v: %+v", age, found)
		}
	}
}
