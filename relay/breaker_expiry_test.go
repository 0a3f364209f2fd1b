package relay_test

import (
	"errors"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

func TestOutageExpires(t *testing.T) {
	testsize.Slow(t)
	unavailable := refusing(outbox.Unavailable(errors.New("503")), nil)
	for name, ownerFault := range map[string]lineFault{"on the idle relay": nil, "so a relay with a wrong secret yields": wrongToken} {
		withCrew(t, name, func(c *crew) {
			owner, idle := c.add("a", unavailable), c.add("b", unavailable)
			time.Sleep(5 * time.Second)
			numbers(c.t, c.store, 1, "k")
			for owner.route().Unavailable == 0 || idle.route().Unavailable == 0 || owner.route().ShardsHeld != 3 || idle.route().ShardsHeld != 3 {
				time.Sleep(time.Second)
			}
			if time.Sleep(2 * time.Second); idle.route().InFlight > 0 {
				owner, idle = idle, owner
			}
			owner.set(ownerFault)
			idle.set(nil)
			time.Sleep(7 * time.Minute)
			wantInOrder(c.t, c.broker.Messages("orders"), 1)
			c.fit(idle)
		})
	}
	for name, fault := range map[string]lineFault{"503": unavailable, "502": refusing(errGateway, nil), "timeout": frozenBroker} {
		withCrew(t, "not while a message gets "+name, func(c *crew) {
			l := c.add("a", fault)
			numbers(c.t, c.store, 1, "k")
			time.Sleep(10 * time.Minute)
			if s := l.route(); !s.BreakerOpen || time.Since(s.BreakerSince) < 9*time.Minute {
				c.t.Errorf("the outage was forgotten: %+v", s)
			}
			l.set(nil)
			time.Sleep(time.Minute)
		})
	}
}
