package delivery

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

// A key has two poison messages. The operator repairs and retries the first, and discards the second.
func TestBacklogBehindFailedMessages(t *testing.T) {
	const half = 5_000
	deployment.One(t, func(d *deployment.Deployment) {
		var repaired atomic.Bool
		d.Answer(func(m outbox.Message) int {
			if m.Topic == "hopeless" || m.Type == "broken" && !repaired.Load() {
				return http.StatusUnprocessableEntity
			}
			return http.StatusOK
		})
		d.Enqueue(1, outbox.Message{Key: "held", Type: "broken"}, "orders")
		d.Enqueue(half, outbox.Message{Key: "held"}, "orders")
		d.Enqueue(1, outbox.Message{Key: "held"}, "hopeless")
		d.Enqueue(half, outbox.Message{Key: "held"}, "orders")
		d.Enqueue(n, plain, "others")
		d.RouteSettings = ", retry: {max_attempts: 1}"
		relay := d.Start(d.Config("hook: orders, hopeless, others"))

		d.AwaitInOrder("hook", "others")
		d.Await("the backlog is blocked", func() bool { return d.Count("--state blocked") == 2*half+1 })
		expect(d, "arrived while the key is held", d.Arrived("hook"), n)

		repaired.Store(true)
		d.Run(0, "retry --route hook --yes")
		d.Await("the second one has failed", func() bool { return d.Count("--state failed --topic hopeless") == 1 })
		expect(d, "arrived after the retry", d.Arrived("hook"), n+1+half)

		d.Run(0, "discard --route hook --state failed --yes")
		d.AwaitInOrder("hook", "orders")
		relay.Stop()
		expect(d, "arrived after the discard", d.Arrived("hook"), n+1+2*half)
	})
}
