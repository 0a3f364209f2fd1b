package demo

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/examples/orders/event"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// repairPatience is how long the experiment waits for the visitor.
const repairPatience = 10 * time.Minute

// laterEvents follow an order's first event. The services receive them, and have nothing to do.
var laterEvents = []string{"order.paid", "order.shipped"}

// failMessage makes an order's message fail in the outbox, and leaves its repair to the visitor.
func (s *shop) failMessage(ctx context.Context, say func(string)) (string, error) {
	id, err := s.placeRefused(ctx)
	if err != nil {
		return "", err
	}
	say("The order’s message has failed. The broker would accept it now: find the cause in the dashboard, and retry it.")
	unsent := func(m admin.Item) bool { return m.State != outbox.StateSent && m.State != outbox.StateDiscarded }
	events, err := s.awaitMessages(ctx, id, repairPatience, func(all []admin.Item) bool { return !slices.ContainsFunc(all, unsent) })
	if errors.Is(err, context.DeadlineExceeded) {
		return "Nobody has repaired the order yet. Its messages stay in the outbox until you retry or discard them.", nil
	}
	if err != nil {
		return "", err
	}
	if len(events) == 0 || events[0].State == outbox.StateDiscarded {
		return "The message was discarded, so no service has the order. The dashboard can still retry it.", nil
	}
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	o, _ := s.journal.Find(id)
	return fmt.Sprintf("The order is in %s. The broker accepted its events in this order: %s.", s.everybody(), strings.Join(o.Accepted, ", ")), nil
}

// placeRefused places an order that the broker refuses, and its later events. It returns the order's
// id once the first message has failed and blocks the others.
func (s *shop) placeRefused(ctx context.Context) (id string, err error) {
	customer := fmt.Sprintf("refused-%d", time.Now().UnixMilli())
	accept := s.peers.proxy.Add(awsproxy.Rule{Fault: awsproxy.FailEntries(awsproxy.Containing(customer), "InvalidParameter", true)})
	defer accept()
	ids, err := place(ctx, s.url(), 1, func(int) request { return request{CustomerID: customer, AmountCents: 4999} })
	if err != nil {
		return "", err
	}
	id = ids[0]
	if err := s.enqueueLaterEvents(ctx, id); err != nil {
		return "", err
	}
	for range laterEvents {
		s.journal.CommittedLater(id)
	}
	pending := func(m admin.Item) bool { return m.State == outbox.StatePending }
	if _, err := s.awaitMessages(ctx, id, experimentPatience, func(all []admin.Item) bool { return !slices.ContainsFunc(all, pending) }); err != nil {
		return "", fmt.Errorf("wait for the message to fail: %w", err)
	}
	return id, nil
}

func (s *shop) enqueueLaterEvents(ctx context.Context, order string) error {
	tx, err := s.peers.db.DB.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after a commit it does nothing
	writer := outbox.NewWriter[*sql.Tx](s.peers.db.Inserter)
	for _, kind := range laterEvents {
		m := outbox.Message{Topic: event.Topic, Key: order, Type: kind, Payload: fmt.Appendf(nil, `{"orderId":%q}`, order)}
		if err := writer.Enqueue(ctx, tx, m); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// awaitMessages reads an order's messages until they meet the condition. The error is
// context.DeadlineExceeded if they do not within patience.
func (s *shop) awaitMessages(ctx context.Context, order string, patience time.Duration, condition func([]admin.Item) bool) ([]admin.Item, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		all, err := s.messages(ctx, admin.Filter{Key: &order})
		if err == nil && condition(all) {
			return all, nil
		}
		if !sleep(ctx, queryEvery) { // also after an error: the page shows a database that does not answer
			return nil, ctx.Err()
		}
	}
}
