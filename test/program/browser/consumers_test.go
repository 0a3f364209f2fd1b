package browser

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/outbox"
)

// consumers has a consumer in each state that pages show. It may replace each text that comes from users.
type consumers func(string) string

const refused = "cannot read the inbox in redis://cache.example:6379/0: connection refused"

func (say consumers) Names(string) []string {
	return []string{"billing", "mail " + say("service"), "search", "archive"}
}

func (say consumers) Handling(_ context.Context, _, name string, m *outbox.Message) overview.Handling {
	switch name {
	case "billing":
		return overview.Handling{Consumer: name, State: overview.Handled, At: m.CreatedAt}
	case "search":
		return overview.Handling{Consumer: name, State: overview.Unknown, Why: say(refused)}
	case "archive":
		return overview.Handling{Consumer: name, State: overview.NotTaken, Why: say(`its topics are ["orders.closed"]`)}
	}
	return overview.Handling{Consumer: name, State: overview.NotHandled}
}

func (say consumers) Delays() []overview.Delay {
	return []overview.Delay{
		{Route: "orders", Consumer: "billing", Measured: true},
		{Route: say("orders"), Consumer: say("mail"), Measured: true, Oldest: "2/4711", Age: 754 * time.Second},
		{Route: "orders", Consumer: "search", Measured: true, Error: say(refused)},
	}
}
