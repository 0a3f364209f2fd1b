package demo

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/examples/orders/order"
)

// lookEvery is how often settle looks at the databases when the journal has
// nothing open: orders of an earlier run are not in it.
const lookEvery = 200 * time.Millisecond

// expectation returns the orders that every service must have.
type expectation func(context.Context) ([]order.Order, error)

// allOrders are those of earlier runs too.
func (s *shop) allOrders(ctx context.Context) ([]order.Order, error) {
	return order.List(ctx, s.peers.db.DB)
}

// unstoppedOrders leaves out those that have not arrived because their message has failed or was discarded.
func (s *shop) unstoppedOrders(ctx context.Context) ([]order.Order, error) {
	orders, err := s.allOrders(ctx)
	if err != nil {
		return nil, err
	}
	stopped, err := s.stoppedOrders(ctx)
	if err != nil || len(stopped) == 0 {
		return orders, err
	}
	// A discarded message may have been sent before, as a replay has.
	first, err := s.reactions[0].audit(ctx, orders)
	return slices.DeleteFunc(orders, func(o order.Order) bool {
		return stopped[o.ID] != "" && slices.Contains(first.missing, o.ID)
	}), err
}

// settle waits until every service has the expected orders, or nothing has moved for so long.
func (s *shop) settle(ctx context.Context, patience time.Duration, expected expectation) (report, error) {
	limit := time.NewTimer(patience)
	defer limit.Stop()
	again := time.NewTicker(lookEvery)
	defer again.Stop()
	_, before, _ := s.journal.Progress()
	for {
		open, moves, changed := s.journal.Progress()
		if moves != before {
			before = moves
			limit.Reset(patience)
		}
		if open <= len(s.watch.answers().stopped) {
			if r, err := s.look(ctx, expected); err != nil || r.err() == nil {
				return r, err
			}
			changed = nil // it has nothing more to say; look again in a moment
		}
		select {
		case <-changed:
		case <-again.C:
		case <-ctx.Done():
			return report{}, ctx.Err()
		case <-limit.C:
			return s.look(ctx, expected)
		}
	}
}

// look compares all sides as they are now.
func (s *shop) look(ctx context.Context, expected expectation) (report, error) {
	// The orders first: a service cannot lack one that is placed meanwhile. It
	// may have some more, which a second look settles.
	orders, err := expected(ctx)
	if err != nil {
		return report{}, err
	}
	r := report{orders: len(orders)}
	counts := s.journal.Counts()
	for i, reaction := range s.reactions {
		a, err := reaction.audit(ctx, orders)
		if err != nil {
			return report{}, err
		}
		r.services = append(r.services, serviceReport{
			reaction: reaction, audit: a, duplicates: counts.Services[i].Repeats, delays: s.journal.Delays(i),
		})
	}
	return r, nil
}
