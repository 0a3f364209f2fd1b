package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// A new route gets all stored messages. If it is only an old one under a new name, it repeats that one's work. So a route that
// looks like that is undecided: it takes no lease, and therefore has no cursor that would stand in the way of Route.Continue.
// See "Route names" in docs/design/relay.md.

// begin prepares the route's first call. It returns false if the route is still undecided when its work ends.
func (r *route) begin(ctx context.Context) bool {
	relay := r.relay
	r.findOtherInboxes(ctx)
	if !r.explicit.start && r.To != coverage.Stdout { // also with Continue, which may be misspelled
		r.checkName(ctx)
	}
	r.nameChecked.Store(true)
	relay.nameChecks.Done()
	if r.undecided.Load() != nil {
		return r.awaitDecision(ctx)
	}
	// Once this route has a cursor, the next worker no longer sees that it was new. So the others' results are recorded first.
	if !relay.subscriptions.wasKept(r.storedName) {
		relay.nameChecks.Wait()
	}
	return true
}

// checkName sets route.undecided if the route must wait. For a new route, it tries until the store answers.
func (r *route) checkName(ctx context.Context) {
	relay, place := r.relay, incident.Route(r.Name)
	defer relay.failing.Resumed(place)
	var before []storage.Predecessor
	count := func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
		defer cancel()
		before, err = relay.config.Store.Before(ctx, r.storedName, r.Topics)
		return err
	}
	err := relay.backoff.Do(ctx, count)
	for failures := 1; ; failures++ {
		if err == nil {
			err = r.findOldName(ctx, before)
		}
		if err == nil || ctx.Err() != nil || relay.subscriptions.wasKept(r.storedName) {
			return
		}
		relay.failing.Stalled(place, incident.UnknownRepeats, err)
		relay.once.cannotBegin(err)
		if backoff.Pause(ctx, pacing.StorePause(failures)) && !relay.backoff.Unavailable() {
			err = count() // not through the backoff: a count that always fails must not delay the other routes' leases
		}
	}
}

// findOldName makes the route undecided if it may be one of those that have read its topics.
func (r *route) findOldName(ctx context.Context, before []storage.Predecessor) (err error) {
	relay, names := r.relay, r.relay.names
	before = slices.DeleteFunc(before, func(p storage.Predecessor) bool { return p.Messages == 0 || relay.has(p.Route) })
	slices.SortStableFunc(before, func(a, b storage.Predecessor) int { return cmp.Compare(b.Messages, a.Messages) })
	ctx, cancel := context.WithTimeout(ctx, acquireTimeout+relay.config.Lease) // it may wait for the first heartbeat
	defer cancel()
	var similar *storage.Predecessor
	for _, other := range before {
		switch found, err := r.likenessTo(ctx, other.Route); {
		case err != nil:
			return err
		case found == looksRenamed:
			if err := routenames.Suspect(ctx, relay.tables, r.Name, other.Route); err != nil {
				return err
			}
			r.setUndecided(ctx, other.Route)
			return nil
		case found == destinationUnknown && similar == nil:
			similar = &other
		}
	}
	if len(before) > 0 { // another worker may have come to a different result since this one started
		if names, err = routenames.Read(ctx, relay.tables); err != nil {
			return err
		}
	}
	switch old := names.Suspected(r.storedName); {
	case old != "" && !relay.has(old):
		r.setUndecided(ctx, old)
	case similar != nil:
		old, remove := relay.currentName(ctx, similar.Route), relay.config.Command("route remove "+cmdline.Operand(r.Name))
		r.log.Warn("new route starts at the oldest message, and sends again what another route has sent", "other", old, "messages", similar.Messages,
			"fix", fmt.Sprintf("to continue from the position of %s, stop this relay, run %s, and set continue: %[1]s in this route", old, remove))
	case len(before) > 0:
		r.log.Info("new "+r.noun()+" starts at the oldest stored message", "messages", before[0].Messages,
			"note", "if it was only renamed, it processes them again: see "+r.renameManual())
	}
	return nil
}

// setUndecided makes the route wait. old is a stored name.
func (r *route) setUndecided(ctx context.Context, old string) {
	u := routenames.Undecided{Name: r.Name, Old: r.relay.currentName(ctx, old), IsHandler: r.can.handler != nil}
	r.undecided.Store(&u)
	ifRenamed, ifNew := u.Options()
	r.log.Error("new "+r.noun()+" waits, because it may be only renamed, and would then repeat the work of its old name",
		"other", u.Old, "fix", ifRenamed+" "+ifNew)
}

// awaitDecision returns true once another relay has begun the route. A single run does not wait for that.
func (r *route) awaitDecision(ctx context.Context) bool {
	if once := r.relay.once; once != nil {
		for shard := range r.share.shards {
			once.note(routeShard{r.Name, shard}, endUndecided)
		}
		return false
	}
	for backoff.Pause(ctx, r.relay.config.Lease) {
		reading, cancel := context.WithTimeout(ctx, acquireTimeout)
		cursors, _ := r.relay.tables.Cursors(reading, coverage.AllShards, []string{r.storedName}) // after an error, it asks again
		cancel()
		if len(cursors) > 0 {
			r.undecided.Store(nil)
			r.log.Info("another process has begun the " + r.noun() + ", so it waits no longer")
			return true
		}
	}
	return false
}

// undecidedRoutes returns the relay's routes that wait for Route.Continue or Route.Start.
func (r *Relay) undecidedRoutes() (all []routenames.Undecided) {
	for _, route := range r.running() {
		if u := route.undecided.Load(); u != nil {
			all = append(all, *u)
		}
	}
	return all
}

// renameManual returns the section of the documentation that explains how to rename this kind of route.
func (r *route) renameManual() string {
	if r.can.handler != nil {
		return "docs/guide/handlers.md#add-rename-or-remove-a-handler"
	}
	return "docs/operate/routes.md#rename-a-route"
}

// likeness says whether a new route may be another one under a new name.
type likeness int8

const (
	looksSeparate      likeness = iota
	destinationUnknown          // the two routes may have the same destination
	looksRenamed
)

// likenessTo compares the route with one that has read its topics. Several handlers or destinations for one topic are
// usual, and each needs every message.
func (r *route) likenessTo(ctx context.Context, other string) (likeness, error) {
	cursors, err := r.relay.tables.Cursors(ctx, coverage.AllShards, []string{other})
	if err != nil {
		return 0, fmt.Errorf("read the destination of route %q: %w", other, err)
	}
	var to string
	for _, c := range cursors { // a route that ran only briefly may have had no lease on some shards
		to = cmp.Or(to, c.To)
	}
	if r.can.handler != nil { // its destination has its name, so the two always differ
		if to != "" && !strings.HasPrefix(to, "handler:") {
			return looksSeparate, nil
		}
		if another, err := r.relay.belongsToAnotherApplication(ctx, other); another || err != nil {
			return looksSeparate, err
		}
		return looksRenamed, nil
	}
	switch {
	case r.To == "" || to == "":
		return destinationUnknown, nil
	case to != describeName(r.To):
		return looksSeparate, nil
	case r.showsWholeDestination():
		return looksRenamed, nil
	}
	return destinationUnknown, nil
}

// showsWholeDestination reports whether Route.To lacks at most a login. Webhooks often differ only in a secret part of their
// URLs, and a publisher that was given a client does not know its host.
func (r *route) showsWholeDestination() bool {
	to := describeName(r.To)
	afterLogin := to[strings.LastIndex(to, "@")+1:]
	omitsQuery := r.can.queryOmitter != nil && r.can.queryOmitter.OmitsQuery()
	return !omitsQuery && !strings.Contains(afterLogin, "[redacted]") && !strings.Contains(to, ":///")
}

// has reports whether the relay serves the route with this stored name.
func (r *Relay) has(stored string) bool {
	return slices.ContainsFunc(r.running(), func(route *route) bool { return route.storedName == stored })
}

// belongsToAnotherApplication reports whether the workers that run a handler have nothing in common with this
// one. In a rolling deploy, the previous version would also run the handlers that have kept their names.
// If all handlers of this relay are new, nothing tells the two cases apart, and the result is false.
func (r *Relay) belongsToAnotherApplication(ctx context.Context, handler string) (bool, error) {
	select {
	case <-r.subscriptions.listed:
	case <-ctx.Done():
		return false, ctx.Err()
	}
	members := r.subscriptions.members.Load()
	kept := r.subscriptions.kept.Load()
	if kept != nil && len(*kept) == 0 {
		return false, nil
	}
	if members == nil || kept == nil {
		return false, errors.New("the running workers and their handlers cannot be read")
	}
	running := false
	for _, m := range *members {
		if !slices.Contains(m.Routes, handler) {
			continue
		}
		if slices.ContainsFunc(m.Routes, r.subscriptions.wasKept) {
			return false, nil
		}
		running = true
	}
	return running, nil
}
