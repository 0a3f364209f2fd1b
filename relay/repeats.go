package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/incident"
)

// Predecessor is a route that has read messages which a new route would read again.
type Predecessor struct {
	// Route is the name of the old route.
	Route string
	// Messages is the number of messages that the old route has read and that are still in the
	// message tables. Only messages whose topics both routes match are counted.
	Messages int64
}

// MostBefore is the maximum number of messages per shard that Continuer.Before examines for its
// count.
const MostBefore = 100_000

const (
	// continueEvery is the pause between two tries to take over another route.
	continueEvery = time.Second
	// continueTimeout is long enough to move a million parked messages.
	continueTimeout = 10 * time.Minute
)

// begin takes over another route if the configuration says so. Otherwise it logs a warning
// if the route will send messages again. It returns when the route may begin, or when ctx
// ends.
func (r *route) begin(ctx context.Context) {
	switch {
	case r.Continue != "":
		r.takeOver(ctx)
	case r.Start == StartBeginning:
		r.warnOfRepeats(ctx)
	}
}

// takeOver moves the position and the parked messages of the route named Continue to this route. It retries until the
// store answers without an error, or ctx ends.
func (r *route) takeOver(ctx context.Context) {
	here := incident.Route(r.Name)
	logged := "" // the last error that was logged
	defer r.relay.failing.Resumed(here)
	for ctx.Err() == nil {
		var moved bool
		err := r.relay.backoff.Do(ctx, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, continueTimeout)
			defer cancel()
			moved, err = r.relay.config.Store.Continue(ctx, r.Name, r.Continue)
			return err
		})
		r.awaitsOldName.Store(errors.Is(err, ErrHeld))
		if err == nil {
			if moved {
				r.log.Info(r.noun()+" continues from the old name's position", "continue", r.Continue)
			}
			return
		}
		if ctx.Err() == nil {
			r.relay.once.cannotBegin(fmt.Errorf("%s %q cannot continue %q: %w", r.noun(), r.Name, r.Continue, err))
		}
		if !errors.Is(err, ErrHeld) {
			if ctx.Err() == nil {
				r.relay.failing.Stalled(here, incident.CannotContinue, err)
			}
			continue // the backoff makes the next try wait
		}
		r.relay.failing.Resumed(here)
		if text := describe(err); text != logged {
			logged = text
			r.log.Warn(r.noun()+" waits to continue from the old name's position, and sends nothing until that name is free", "continue", r.Continue, "error", text,
				"fix", "stop the processes that use the old name; if it is paused, run "+r.relay.config.Command("resume "+cmdline.Quote(r.Continue)))
		}
		backoff.Pause(ctx, continueEvery)
	}
}

// warnOfRepeats logs which messages will be sent again because the route has a new name.
// A route that only prints must not get the advice to take another one's place.
func (r *route) warnOfRepeats(ctx context.Context) {
	if r.To == "stdout:" {
		return
	}
	var before []Predecessor
	err := r.relay.backoff.Do(ctx, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
		defer cancel()
		before, err = r.relay.config.Store.Before(ctx, r.Name, r.Topics)
		return err
	})
	if err != nil {
		if ctx.Err() == nil {
			r.relay.failing.Stalled(incident.Route(r.Name), incident.UnknownRepeats, err)
			r.relay.failing.Resumed(incident.Route(r.Name)) // the route begins in spite of the error
		}
		return
	}
	before = slices.DeleteFunc(before, func(p Predecessor) bool { return p.Messages == 0 || r.relay.has(p.Route) })
	if len(before) == 0 {
		return
	}
	slices.SortStableFunc(before, func(a, b Predecessor) int { return cmp.Compare(b.Messages, a.Messages) })
	for _, other := range before {
		if !r.mayBeRenamed(ctx, other.Route) {
			continue
		}
		remove := r.relay.config.Command("route remove " + cmdline.Operand(r.Name))
		text := "new route starts at the oldest message, and sends again what another route has sent"
		fix := fmt.Sprintf("to continue from the position of %s, stop this relay, run %s, and set continue: %[1]s in this route", other.Route, remove)
		if r.can.handler != nil {
			text = "new handler starts at the oldest message; if it was only renamed, it repeats the work of its old name"
			fix = "nothing, if this is an additional handler; otherwise stop its workers, set its option continue to the old name, " +
				"and before you start them again, run: " + remove
		}
		r.log.Warn(text, "other", other.Route, "messages", other.Messages, "fix", fix)
		return
	}
	r.log.Info("new "+r.noun()+" starts at the oldest stored message", "messages", before[0].Messages,
		"note", "if it was only renamed, it processes them again: see "+r.renameManual())
}

// renameManual returns the section of the documentation that explains how to rename this kind of route.
func (r *route) renameManual() string {
	if r.can.handler != nil {
		return "docs/guide/handlers.md#add-rename-or-remove-a-handler"
	}
	return "docs/operate/routes.md#rename-a-route"
}

// mayBeRenamed reports whether the route may be another one under a new name. Several handlers or
// destinations for one topic are usual, and each needs every message.
func (r *route) mayBeRenamed(ctx context.Context, other string) bool {
	stored := r.describedCursor(ctx, other)
	if stored == nil {
		return true
	}
	if r.can.handler != nil { // its destination has its name, so the two always differ
		mayBeHandler := stored.To == "" || strings.HasPrefix(stored.To, "handler:")
		return mayBeHandler && !r.relay.belongsToAnotherApplication(ctx, other)
	}
	return r.To == "" || stored.To == "" || stored.To == describeName(r.To)
}

// describedCursor returns a cursor of the route with this name, preferably one that records its destination.
// A route that ran only briefly may have had no lease on some shards. It returns nil if it can read none.
func (r *route) describedCursor(ctx context.Context, name string) (found *coverage.Cursor) {
	ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
	defer cancel()
	for shard := range r.share.shards {
		stored, err := coverage.ReadCursor(ctx, r.relay.tables, shard, name)
		if err != nil {
			return nil
		}
		if stored != nil && stored.To != "" {
			return stored
		}
		found = cmp.Or(found, stored)
	}
	return found
}

// has reports whether the relay serves or continues a route with this name.
func (r *Relay) has(name string) bool {
	return slices.ContainsFunc(r.config.Routes, func(route Route) bool { return route.Name == name || route.Continue == name })
}

// AddTo adds p to the predecessor of the same route in all, or appends it. Stores use it to sum
// the counts of their shards.
func (p Predecessor) AddTo(all []Predecessor) []Predecessor {
	for i := range all {
		if all[i].Route == p.Route {
			all[i].Messages += p.Messages
			return all
		}
	}
	return append(all, p)
}

// Route.Continue moves a handler's position, but its inbox records keep the old name. Without them, the handler would
// repeat what had committed just before a crash, what is replayed, and what is enqueued a second time.

// publishUnhandled calls the publisher, without the messages that a handler has handled under its old name.
func (r *route) publishUnhandled(ctx context.Context, publisher outbox.Publisher, msgs []outbox.Message) []outbox.Result {
	if r.Continue == "" {
		return publisher.Publish(ctx, msgs)
	}
	inbox, _ := r.can.inbox()
	if inbox.Handled == nil {
		return publisher.Publish(ctx, msgs)
	}
	handled, err := r.handledUnderOldName(ctx, inbox, msgs)
	if err != nil {
		err = fmt.Errorf("check the inbox of the old name %q: %w", r.Continue, err)
		return slices.Repeat([]outbox.Result{{Err: outbox.Unsent(outbox.Unavailable(err))}}, len(msgs))
	}
	var rest []outbox.Message
	var attempts []contract.Attempt
	for i, m := range msgs {
		if _, found := handled[m.ID]; !found {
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

// handledUnderOldName returns the messages that the inbox has recorded under the name in Route.Continue. It returns
// none while a route with that name exists, because that route may be another handler.
func (r *route) handledUnderOldName(ctx context.Context, inbox contract.Inbox, msgs []outbox.Message) (map[uuid.UUID]time.Time, error) {
	progress := contract.ProgressOf(ctx)
	progress.SetWaiting(true)
	defer progress.SetWaiting(false)
	ctx, cancel := context.WithTimeout(ctx, r.relay.config.Lease)
	defer cancel()
	ids := make([]uuid.UUID, len(msgs))
	for i := range msgs {
		ids[i] = msgs[i].ID
	}
	handled, err := inbox.Handled(ctx, r.Continue, ids)
	if err != nil || len(handled) == 0 {
		return handled, err
	}
	namesakes, err := r.relay.tables.Cursors(ctx, coverage.AllShards, []string{r.Continue})
	if err != nil || len(namesakes) > 0 {
		return nil, err
	}
	return handled, nil
}

// belongsToAnotherApplication reports whether the workers that run a handler have nothing in common with this
// one. In a rolling deploy, the previous version would also run the handlers that have kept their names.
// If all handlers of this relay are new, nothing tells the two cases apart, and the result is false.
func (r *Relay) belongsToAnotherApplication(ctx context.Context, handler string) bool {
	select {
	case <-r.subscriptions.listed:
	case <-ctx.Done():
		return false
	}
	members := r.subscriptions.members.Load()
	kept := r.subscriptions.kept.Load()
	if members == nil || kept == nil || len(*kept) == 0 {
		return false
	}
	isKept := func(name string) bool { return (*kept)[name] }
	running := false
	for _, m := range *members {
		if !slices.Contains(m.Routes, handler) {
			continue
		}
		if slices.ContainsFunc(m.Routes, isKept) {
			return false
		}
		running = true
	}
	return running
}
