package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/incident"
)

// A route uses Route.Name in its log and its statistics, and route.storedName for the store, the other relays, the
// broker's fencing and its handler's inbox.

// resolveNames records the routes' renames, and sets Relay.names. It tries until the store answers. It returns false if
// ctx ends first, or if it has set Relay.refusal.
func (r *Relay) resolveNames(ctx context.Context) bool {
	var routes []routenames.Configured
	for _, route := range r.config.Routes {
		routes = append(routes, routenames.Configured{Name: route.Name, Continue: route.Continue})
	}
	for ctx.Err() == nil {
		var refused error
		err := r.backoff.Do(ctx, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
			defer cancel()
			if r.names, err = routenames.Join(ctx, r.tables, routes); routenames.IsRefusal(err) {
				refused = err
				return nil // the store is healthy
			}
			return err
		})
		if refused != nil {
			r.refusal = r.refuse(refused)
			return false
		}
		if err == nil {
			r.failing.Resumed(incident.Place{})
			r.logNames()
			return true
		}
		if ctx.Err() == nil {
			r.failing.Stalled(incident.Place{}, incident.NoNames, err)
			r.once.cannotBegin(err)
		}
	}
	return false
}

// refuse adds the remedy to the error.
func (r *Relay) refuse(err error) error {
	if continued, ok := errors.AsType[*routenames.ContinuedError](err); ok {
		return fmt.Errorf("relay: %w. To rename it again, set continue: %s. For a separate route, remove continue", err, continued.Current)
	}
	fix := "remove continue from the one that is new"
	if same, ok := errors.AsType[*routenames.SameRouteError](err); ok && same.Recorded {
		fix = "remove any continue to " + same.Earlier + ", and free that name with: " + r.config.Command("route remove "+cmdline.Operand(same.Earlier))
	}
	return fmt.Errorf("relay: %w. Keep only one of them. If they are meant to be separate, %s", err, fix)
}

// logNames logs which routes have other names.
func (r *Relay) logNames() {
	for _, route := range r.config.Routes {
		stored := r.names.Stored(route.Name)
		if current := r.names.Current(stored); current != route.Name {
			r.config.Logger.Info("the route was renamed, and continues under its earlier name here", "route", route.Name, "current_name", current)
		} else if slices.Contains(r.names.Earlier(stored), route.Continue) {
			r.config.Logger.Info("route continues from the old name's position", "route", route.Name, "continue", route.Continue)
		}
	}
}

// currentName returns what operators call the route with this stored name. It reads the names again, because advice must
// not use one that has changed its meaning.
func (r *Relay) currentName(ctx context.Context, stored string) string {
	ctx, cancel := context.WithTimeout(ctx, r.config.Lease/3)
	defer cancel()
	names, err := routenames.Read(ctx, r.tables)
	if err != nil {
		names = r.names
	}
	return names.Current(stored)
}

// findOtherInboxes sets route.otherInboxes. After an ordinary rename they are empty, so no call has to ask them.
func (r *route) findOtherInboxes(ctx context.Context) {
	inbox, _ := r.can.inbox()
	if inbox.Renamable == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.relay.config.Lease)
	defer cancel()
	for _, name := range r.relay.names.Inboxes(r.storedName) {
		if found, err := inbox.Renamable.HasRecords(ctx, name); found || err != nil {
			r.otherInboxes = append(r.otherInboxes, name)
		}
	}
}

// publishUnhandled calls the publisher, without the messages that its handler has recorded in route.otherInboxes.
func (r *route) publishUnhandled(ctx context.Context, publisher outbox.Publisher, msgs []outbox.Message) []outbox.Result {
	if len(r.otherInboxes) == 0 {
		return publisher.Publish(ctx, msgs)
	}
	handled, err := r.handledInOtherInboxes(ctx, msgs)
	if err != nil {
		return slices.Repeat([]outbox.Result{{Err: outbox.Unsent(outbox.Unavailable(err))}}, len(msgs))
	}
	var rest []outbox.Message
	var attempts []contract.Attempt
	for i, m := range msgs {
		if !handled[m.ID] {
			rest = append(rest, m)
			attempts = append(attempts, contract.AttemptOf(ctx, i))
		}
	}
	var result outbox.Result // all messages of a handler's call have the same result
	if len(rest) > 0 {
		result = publisher.Publish(contract.WithAttempts(ctx, attempts), rest)[0]
	}
	return slices.Repeat([]outbox.Result{result}, len(msgs))
}

func (r *route) handledInOtherInboxes(ctx context.Context, msgs []outbox.Message) (map[uuid.UUID]bool, error) {
	progress := contract.ProgressOf(ctx)
	progress.SetWaiting(true)
	defer progress.SetWaiting(false)
	ctx, cancel := context.WithTimeout(ctx, r.relay.config.Lease)
	defer cancel()
	ids := make([]uuid.UUID, len(msgs))
	for i := range msgs {
		ids[i] = msgs[i].ID
	}
	inbox, _ := r.can.inbox()
	handled := map[uuid.UUID]bool{}
	for _, name := range r.otherInboxes {
		found, err := inbox.Renamable.Handled(ctx, name, ids)
		if err != nil {
			return nil, fmt.Errorf("check the inbox of the name %q: %w", name, err)
		}
		for id := range found {
			handled[id] = true
		}
	}
	return handled, nil
}
