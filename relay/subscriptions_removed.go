package relay

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/text/cmdline"
)

// removedLog warns of routes that nobody serves, such as that of a handler which was removed from the code.
// It warns once for each name, because a scheduled job leaves its route unserved again and again.
type removedLog struct {
	unservedSince map[string]time.Time
	warned        map[string]bool
}

// warnOfRemoved notes which routes are unserved, and warns of those that have been for the grace period. own
// has this relay's routes. Only a relay with handlers warns: its author may not know that they have routes.
func (s *subscriptionWatch) warnOfRemoved(ctx context.Context, cursors []*coverage.Cursor, own map[string]*route) {
	config := &s.relay.config
	log := &s.removed
	members := s.members.Load()
	isHandler := func(r *route) bool { return r.can.handler != nil }
	if members == nil || !slices.ContainsFunc(s.relay.running(), isHandler) {
		log.unservedSince = nil
		return
	}
	served := map[string]bool{}
	for _, m := range *members {
		for _, name := range m.Routes {
			served[name] = true
		}
	}
	for _, c := range cursors {
		if c.Held || c.Unserved || own[c.Route] != nil {
			served[c.Route] = true
		}
	}
	for _, u := range s.relay.undecidedRoutes() { // continue would need what a removal deletes
		served[s.relay.names.Stored(u.Old)] = true
	}
	earlier := log.unservedSince
	log.unservedSince = map[string]time.Time{}
	for _, c := range cursors {
		if served[c.Route] || log.warned[c.Route] {
			continue
		}
		since := earlier[c.Route]
		if since.Before(s.steadySince) { // it is new, or the store was unavailable
			since = time.Now()
		}
		log.unservedSince[c.Route] = since
		if time.Since(since) < coverage.GraceLeases*config.Lease {
			continue
		}
		log.warned[c.Route] = true
		name := s.relay.currentName(ctx, c.Route)
		config.Logger.Warn("no process runs a handler or route, so its messages wait, and retention cannot delete them", "other", name,
			"fix", "start it; or, if it was removed for good and its waiting messages are not needed, run: "+
				config.Command("route remove "+cmdline.Operand(name)))
	}
}
