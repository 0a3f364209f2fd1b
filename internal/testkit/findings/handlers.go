package findings

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

func handlerExamples() []Example {
	noFunction := (&contract.Events{IgnoreOption: "the option ignore=[TYPE]"}).NoFunction(contract.Event{Topic: "orders", Type: "order.refunded"}).Error()
	waits := func(age time.Duration) change {
		return counted(admin.StateCount{State: outbox.StateRetrying, Count: 4, Snoozed: 4, Oldest: ago(age), LastError: "snoozed for 10s: " + noFunction})
	}
	givenUp := func(r *admin.RouteStatus) {
		r.Traffic = []admin.RelayTraffic{{Relay: "relay-1", Sent: 900, GivenUp: 3, GivenUpAt: ago(20 * time.Minute), At: Now}}
	}
	return []Example{
		example("a rollout adds a function for a type", route("send-mail", handler, waits(4*time.Minute), parked(outbox.StateBlocked, 9, 3*time.Minute, ""))),
		example("a handler lacks a function for a type", route("send-text", handler, waits(25*time.Minute))),
		example("messages have failed for lack of a function", route("print-label", handler, parked(outbox.StateFailed, 2, 3*time.Hour, noFunction))),
		example("messages were given up", route("charge-card", handler, givenUp)),
	}
}
