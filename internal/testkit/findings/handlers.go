package findings

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func handlerExamples() []Example {
	noFunction := (&contract.Events{IgnoreOption: "the option ignore=[TYPE]"}).NoFunction(contract.Event{Topic: "orders", Type: "order.refunded"}).Error()
	waiting := func(age time.Duration) change {
		return counted(admin.StateCount{State: outbox.StateRetrying, Count: 4, Snoozed: 4, Oldest: ago(age), LastError: "snoozed for 10s: " + noFunction, LastReason: waits.NoFunction})
	}
	givenUp := func(r *admin.RouteStatus) {
		r.Traffic = []admin.RelayTraffic{{Relay: "relay-1", Sent: 900, GivenUp: 3, GivenUpAt: ago(20 * time.Minute), At: Now}}
	}
	return []Example{
		example("a rollout adds a function for a type", route("send-mail", handler, waiting(4*time.Minute), parked(outbox.StateBlocked, 9, 3*time.Minute, ""))),
		example("a handler lacks a function for a type", route("send-text", handler, waiting(25*time.Minute))),
		example("messages have failed for lack of a function", route("print-label", handler,
			counted(admin.StateCount{State: outbox.StateFailed, Count: 2, Oldest: ago(3 * time.Hour), LastError: noFunction, LastReason: waits.NoFunction}))),
		example("messages were given up", route("charge-card", handler, givenUp)),
		example("a handler has committed halfway", route("book-room", handler,
			counted(admin.StateCount{State: outbox.StateFailed, Count: 1, Oldest: ago(time.Hour), LastError: contract.ErrIncomplete.Error(), LastReason: waits.Incomplete}))),
		example("a new handler may be a renamed one", route("bill-customer", handler)).with(func(s *admin.Status) {
			s.Relays[0].Undecided = []routenames.Undecided{{Name: "send-invoice", Old: "bill-customer", IsHandler: true}}
		}),
	}
}
