package dashboard

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/overview"
	"github.com/postrider/postrider/outbox"
)

// handling is what a message's page says about one consumer.
type handling struct {
	Consumer, State string // State is empty while the inbox is being asked
	Text            string
	Lacking         bool // the message was sent, and the inbox lacks it
}

// Handlings asks the inboxes of a route's consumers. Each is a figure of its own, so a silent inbox
// hides neither the message nor another consumer.
func (v *view) Handlings(on admin.RouteStanding, m message) (all []handling) {
	consumers, route := v.d.config.Consumers, on.Route
	if consumers == nil {
		return nil
	}
	about := &outbox.Message{ID: m.ID, Topic: m.Topic, CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires}
	for _, name := range consumers.Names(route) {
		key := url.Values{"route": {route}, "consumer": {name}, "id": {m.Place.String()}}
		f := read(v, "handling", key, func(ctx context.Context, _ url.Values) (overview.Handling, error) {
			return consumers.Handling(ctx, route, name, about), nil
		})
		h := handling{name, f.Value.State, "asking the inbox of " + name + "…", on.State == outbox.StateSent && f.Value.State == overview.NotHandled}
		if f.OK {
			h.Text = f.Value.Text(formats["exact"].(func(time.Time) string))
		}
		all = append(all, h)
	}
	return all
}

// consumerDelay is a consumer's delay on the overview.
type consumerDelay struct {
	overview.Delay
	Late bool
}

// Behind returns the delays that are too long.
func (v *view) Behind() []consumerDelay {
	return slices.DeleteFunc(slices.Clone(v.Consumers()), func(d consumerDelay) bool { return !d.Late })
}

// Consumers returns the delays of all consumers.
func (v *view) Consumers() (all []consumerDelay) {
	if known, ok := v.loaded["consumers"]; ok || v.d.config.Consumers == nil {
		all, _ = known.([]consumerDelay)
		return all
	}
	for _, d := range v.d.config.Consumers.Delays() {
		v.incomplete = v.incomplete || !d.Measured
		all = append(all, consumerDelay{d, d.Age > v.d.config.MaxAge})
	}
	v.loaded["consumers"] = all
	return all
}
