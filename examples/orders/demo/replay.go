package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/examples/orders/demo/relayprocess"
	"github.com/postrider/postrider/examples/orders/event"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// replayLost sends the orders again that a service lacks, although the broker has accepted them.
//
// Unlike AWS, the emulator answers before it has written its data, and it never writes the messages
// that a service has in hand. So an earlier run may have lost some, above all one that was killed. The
// outbox still has them, and a copy does no harm.
func (s *shop) replayLost(ctx context.Context) error {
	missing, err := s.missingOrders(ctx)
	if err != nil || len(missing) == 0 {
		return err
	}
	sent, err := s.messages(ctx, admin.Filter{Route: relayprocess.Route, Type: event.TypeOrderCreated, States: []outbox.State{outbox.StateSent}})
	if err != nil && !errors.Is(err, admin.ErrNoRoute) { // no relay may have started yet
		return err
	}
	var lost []admin.Place
	for _, m := range sent {
		if missing[m.Key] {
			lost = append(lost, m.Place)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	result, err := s.admin.Act(ctx, admin.Request{
		Action: admin.Replay, Filter: admin.Filter{Route: relayprocess.Route, Places: lost},
		By: "demo", Note: "A service lacks these orders after a restart.",
	})
	if err != nil {
		return fmt.Errorf("replay what the emulator has lost: %w", err)
	}
	fmt.Fprintf(s.Out, "A service lacks orders of an earlier run, so the outbox sends %s again.\n\n", phrase.Count(int(result.Changed), "order"))
	return nil
}

// missingOrders returns the ids of the orders that a service may lack.
func (s *shop) missingOrders(ctx context.Context) (map[string]bool, error) {
	r, err := s.look(ctx, s.unstoppedOrders)
	if err != nil {
		return nil, err
	}
	named := map[string]bool{}
	for _, service := range r.services {
		for _, name := range service.missing {
			named[name] = true
		}
	}
	orders, err := s.allOrders(ctx)
	missing := map[string]bool{}
	for _, o := range orders {
		at, _ := time.Parse(event.TimeLayout, o.CreatedAt) // the order service has written it
		if named[o.ID] || named[anOrderOf(at)] {
			missing[o.ID] = true
		}
	}
	return missing, err
}
