package relay

import (
	"reflect"
	"slices"
	"sync"

	"github.com/postrider/postrider/internal/contract"
)

// handlerRoutes are the routes with a handler, of all relays that are running in this process.
var handlerRoutes struct {
	sync.Mutex
	all []*route
}

// attachHandlers tells each handler about its route, and warns if another relay of this process has a
// handler with the same name. Call detach when the routes have ended.
func (r *Relay) attachHandlers() (detach func()) {
	for _, route := range r.running() {
		inbox, isHandler := route.can.inbox()
		if !isHandler {
			continue
		}
		if inbox.Attach != nil {
			inbox.Attach(contract.HandlerRoute{Name: route.Name, Concurrency: route.Concurrency, Lease: r.config.Lease, Log: route.log})
		}
		if slices.ContainsFunc(addHandlerRoute(route), route.isNamesake) {
			route.log.Warn("another relay in this process has a handler with the same name, so each gets only some of the messages",
				"consumer", inbox.Name, "fix", "give different handlers different route and inbox names")
		}
	}
	return func() {
		handlerRoutes.Lock()
		defer handlerRoutes.Unlock()
		handlerRoutes.all = slices.DeleteFunc(handlerRoutes.all, func(other *route) bool { return other.relay == r })
	}
}

// addHandlerRoute returns the routes that were added before.
func addHandlerRoute(r *route) []*route {
	handlerRoutes.Lock()
	defer handlerRoutes.Unlock()
	earlier := slices.Clone(handlerRoutes.all)
	handlerRoutes.all = append(handlerRoutes.all, r)
	return earlier
}

// isNamesake reports whether the handler of another relay takes messages from this one, through the
// route's leases or through the inbox.
func (r *route) isNamesake(other *route) bool {
	mine, _ := r.can.inbox()
	theirs, _ := other.can.inbox()
	if other.relay == r.relay || !sameDatabase(mine, theirs) {
		return false
	}
	sharesTopics := coversOne(r.Topics, other.Topics) || coversOne(other.Topics, r.Topics)
	return r.Name == other.Name || (mine.Name == theirs.Name && sharesTopics)
}

func sameDatabase(a, b contract.Inbox) bool {
	return a.Store != nil && reflect.ValueOf(a.Store).Comparable() && a.Store == b.Store
}
