package admin

import (
	"context"
	"errors"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// Detail is everything that the store knows about one message.
type Detail struct {
	Place   Place
	Message outbox.Message
	// InLog means that the message is still in its message table. Only then can it be replayed.
	InLog bool
	// Routes are the routes that match the message, with its state on each.
	Routes []RouteStanding
	// Timer is the state of a timer, which has no Place and no Routes. It is nil for other messages.
	Timer *Standing
}

// RouteStanding is the state of a message on one route.
type RouteStanding struct {
	Route string `json:"route"`
	Standing
}

// Show returns everything about the messages with this ID. Nearly always there is only one.
// If no message has the ID, it looks for a timer. The error is ErrNotFound if there is neither.
func (a *Admin) Show(ctx context.Context, id uuid.UUID) ([]Detail, error) {
	all, err := a.show(ctx, Filter{IDs: []uuid.UUID{id}})
	if errors.Is(err, ErrNotFound) {
		return a.showTimers(ctx, id, err)
	}
	return all, err
}

// ShowPlace returns everything about the message that has this reference, or had it before a
// reshard. The error is ErrNotFound if there is none.
func (a *Admin) ShowPlace(ctx context.Context, at Place) (Detail, error) {
	all, err := a.show(ctx, Filter{Places: []Place{at}})
	if err != nil {
		return Detail{}, err
	}
	return all[0], nil
}

func (a *Admin) show(ctx context.Context, f Filter) ([]Detail, error) {
	layout, err := a.store.Layout(ctx)
	if err != nil {
		return nil, err
	}
	places, _, err := a.places(ctx, f, layout)
	if err != nil {
		return nil, err
	}
	var all []Detail
	for _, p := range places {
		d := Detail{Place: p, Routes: []RouteStanding{}}
		d.Message, d.InLog, err = a.store.Message(ctx, p)
		if errors.Is(err, ErrNotFound) {
			return nil, noneOf([]NotFound{{p.String(), layout.gone()}})
		}
		if err != nil {
			return nil, err
		}
		writable(&d.Message.CreatedAt, &d.Message.NotBefore, &d.Message.Expires)
		_, err = a.walkPlaces(ctx, Filter{Places: []Place{p}}, layout, layout.Routes, nil, func(end Ref, w Window) bool {
			for _, item := range w.Items {
				d.Routes = append(d.Routes, RouteStanding{end.Route, item.Standing})
			}
			return true
		})
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}
