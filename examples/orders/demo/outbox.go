package demo

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/examples/orders/demo/relayprocess"
	"github.com/postrider/postrider/examples/orders/event"
	"github.com/postrider/postrider/examples/orders/page"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// readOutbox returns what `postrider status` would say about the relay's route.
func (s *shop) readOutbox(ctx context.Context) (page.Outbox, error) {
	status, err := s.admin.Status(ctx, admin.StatusOptions{LookBack: 1})
	if err != nil {
		return page.Outbox{}, fmt.Errorf("read the outbox: %w", err)
	}
	route := status.Route(relayprocess.Route)
	if route == nil { // no relay has started yet
		return page.Outbox{}, nil
	}
	count := func(state outbox.State) int {
		n, _ := route.Count(state)
		return int(n)
	}
	return page.Outbox{
		Paused:    route.Paused,
		Waiting:   int(route.Backlog),
		Blocked:   count(outbox.StateBlocked),
		Failed:    count(outbox.StateFailed),
		Discarded: count(outbox.StateDiscarded),
	}, nil
}

// stoppedOrders returns the orders that only an operator can send on their way, by id. Each has the
// state of its first event.
func (s *shop) stoppedOrders(ctx context.Context) (map[string]outbox.State, error) {
	found, err := s.messages(ctx, admin.Filter{
		Type: event.TypeOrderCreated, States: []outbox.State{outbox.StateFailed, outbox.StateDiscarded},
	})
	stopped := make(map[string]outbox.State, len(found))
	for _, m := range found {
		stopped[m.Key] = m.State
	}
	return stopped, err
}

// messages returns all messages that match. Those of one order are in the order of their commits.
func (s *shop) messages(ctx context.Context, f admin.Filter) ([]admin.Item, error) {
	var all []admin.Item
	query := admin.Query{Filter: f, Limit: admin.MaxLimit}
	for {
		found, err := s.admin.List(ctx, query)
		if err != nil {
			return nil, fmt.Errorf("read the outbox: %w", err)
		}
		all = append(all, found.Messages...)
		if found.Next == nil {
			return all, nil
		}
		query.After = found.Next
	}
}
