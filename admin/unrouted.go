package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// NoRoute is the state of a message that no route takes. Its Route is empty. A filter selects such
// messages only if Filter.States names NoRoute. They come after those of all routes.
const NoRoute outbox.State = "unrouted"

// UnroutedReader is an optional interface of a Store. Without it, no message has the state NoRoute.
// The store must also be a TailReader.
type UnroutedReader interface {
	// ScanUnrouted is like Scan, for the messages that Scan returns for no route. s.Route is empty.
	ScanUnrouted(ctx context.Context, s Scan) (Window, error)
}

// routesOf returns the routes on which messages may fit. The empty name stands for no route.
func (a *Admin) routesOf(ctx context.Context, f *Filter) (Layout, []string, error) {
	layout, routes, err := a.routes(ctx, f.Route)
	if f.Only(NoRoute) {
		routes = nil
	}
	if f.Route == "" && slices.Contains(f.States, NoRoute) {
		routes = append(slices.Clone(routes), "")
	}
	return layout, routes, err
}

// compareRoutes sorts routes as routesOf does.
func compareRoutes(a, b string) int {
	if a == "" || b == "" {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

// scanStore asks the store for a window of a route, or of no route.
func (a *Admin) scanStore(ctx context.Context, s Scan) (Window, error) {
	if s.Route != "" {
		return a.store.Scan(ctx, s)
	}
	if reader, ok := a.store.(UnroutedReader); ok {
		if w, err := reader.ScanUnrouted(ctx, s); !errors.Is(err, errors.ErrUnsupported) { // as a wrapper may say
			return w, err
		}
	}
	return Window{Last: s.After}, nil
}
