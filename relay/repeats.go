package relay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/relay/internal/incident"
)

// begin prepares the route's first call, and logs a warning if it will send messages again.
func (r *route) begin(ctx context.Context) {
	r.findOtherInboxes(ctx)
	if r.Continue == "" && r.Start == StartBeginning {
		r.warnOfRepeats(ctx)
	}
}

// warnOfRepeats logs which messages will be sent again because the route has a new name.
// A route that only prints must not get the advice to take another one's place.
func (r *route) warnOfRepeats(ctx context.Context) {
	if r.To == "stdout:" {
		return
	}
	var before []storage.Predecessor
	err := r.relay.backoff.Do(ctx, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
		defer cancel()
		before, err = r.relay.config.Store.Before(ctx, r.storedName, r.Topics)
		return err
	})
	if err != nil {
		if ctx.Err() == nil {
			r.relay.failing.Stalled(incident.Route(r.Name), incident.UnknownRepeats, err)
			r.relay.failing.Resumed(incident.Route(r.Name)) // the route begins in spite of the error
		}
		return
	}
	before = slices.DeleteFunc(before, func(p storage.Predecessor) bool { return p.Messages == 0 || r.relay.has(p.Route) })
	if len(before) == 0 {
		return
	}
	slices.SortStableFunc(before, func(a, b storage.Predecessor) int { return cmp.Compare(b.Messages, a.Messages) })
	for _, other := range before {
		if !r.mayBeRenamed(ctx, other.Route) {
			continue
		}
		old := r.relay.currentName(ctx, other.Route)
		remove := r.relay.config.Command("route remove " + cmdline.Operand(r.Name))
		text := "new route starts at the oldest message, and sends again what another route has sent"
		fix := fmt.Sprintf("to continue from the position of %s, stop this relay, run %s, and set continue: %[1]s in this route", old, remove)
		if r.can.handler != nil {
			text = "new handler starts at the oldest message; if it was only renamed, it repeats the work of its old name"
			fix = "nothing, if this is an additional handler; otherwise stop its workers, set its option continue to the old name, " +
				"and before you start them again, run: " + remove
		}
		r.log.Warn(text, "other", old, "messages", other.Messages, "fix", fix)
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

// has reports whether the relay serves the route with this stored name.
func (r *Relay) has(stored string) bool {
	return slices.ContainsFunc(r.running(), func(route *route) bool { return route.storedName == stored })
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
