package dashboard

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// handling is what a message's page says about one consumer.
type handling struct {
	Consumer, State string // State is empty while the inbox is being asked
	Text            string
	Lacking         bool          // the message was sent, and the inbox lacks it
	Overtaken       bool          // and it is late, although the consumer is not that far behind
	Verify          []phrase.Step // the command that lists all that the inbox lacks
}

// Handlings asks the inboxes of a route's consumers. Each is a figure of its own, so a silent inbox
// hides neither the message nor another consumer.
func (v *view) Handlings(on admin.RouteStanding, m message) []handling {
	all := v.handlings(on.Route, on.State, m.Place, m.withoutContent())
	for i := range all {
		if h := &all[i]; h.Lacking {
			h.Overtaken = v.overtaken(on.Route, h.Consumer, stored.EarliestSend(m.CreatedAt, m.NotBefore))
			h.Verify = []phrase.Step{phrase.Run("verify --route " + cmdline.Quote(on.Route) + " --consumer " + cmdline.Quote(h.Consumer))}
		}
	}
	return all
}

func (m message) withoutContent() *outbox.Message {
	return &outbox.Message{ID: m.ID, Topic: m.Topic, Type: m.Type, CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires}
}

// handlerOf returns the zero Handler until the status has been read.
func (v *view) handlerOf(route string) adminview.Handler {
	if status := v.Status(); status.OK {
		return adminview.HandlerOf(status.Value.Status, route)
	}
	return adminview.Handler{}
}

// Outcome says what has become of a message that a handler's route has sent. It is empty for other routes.
func (v *view) Outcome(route string, m message) string {
	handler := v.handlerOf(route)
	if !handler.Exists() {
		return ""
	}
	if consumers := v.d.config.Consumers; consumers != nil && slices.Contains(consumers.Names(route), route) {
		return "it counts as sent" // Handlings asks the inbox that the settings name
	}
	f := read(v, "outcome", url.Values{"route": {route}, "id": {m.Place.String()}}, func(ctx context.Context, _ url.Values) (overview.Handling, error) {
		layout, err := v.d.admin.Layout(ctx)
		if err != nil {
			return overview.Handling{}, err
		}
		return inTurn(ctx, v.d.store.limitedStore, func() (overview.Handling, error) {
			return handler.Handling(ctx, v.d.config.Inbox, layout, route, m.withoutContent()), nil
		})
	})
	if !f.OK {
		return cmp.Or(f.Error, "querying the handler's inbox")
	}
	return f.Value.Text(formats["exact"].(func(time.Time) string))
}

// overtaken reports whether a message is much older than the consumer's delay explains.
func (v *view) overtaken(route, consumer string, due time.Time) bool {
	status := v.Status()
	return status.OK && slices.ContainsFunc(v.Consumers(), func(d consumerDelay) bool {
		return d.Route == route && d.Consumer == consumer && d.Measured && d.Error == "" && !d.Late &&
			admin.Age(due, status.Value.At) > d.Age+v.d.config.MaxAge
	})
}

// mostAskedRows is the longest list whose messages are looked up in the inboxes, each by itself.
const mostAskedRows = 5

// RowHandlings is like Handlings, for a sent message in a short list.
func (v *view) RowHandlings(m admin.Item, rows int) []handling {
	if rows > mostAskedRows || m.State != outbox.StateSent {
		return nil
	}
	return v.handlings(m.Route, m.State, m.Place, &outbox.Message{ID: m.ID, Topic: m.Topic, Type: m.Type, CreatedAt: m.CreatedAt, NotBefore: m.NotBefore, Expires: m.Expires})
}

func (v *view) handlings(route string, state outbox.State, at admin.Place, about *outbox.Message) (all []handling) {
	consumers := v.d.config.Consumers
	if consumers == nil {
		return nil
	}
	for _, name := range consumers.Names(route) {
		key := url.Values{"route": {route}, "consumer": {name}, "id": {at.String()}}
		f := read(v, "handling", key, func(ctx context.Context, _ url.Values) (overview.Handling, error) {
			return consumers.Handling(ctx, route, name, about), nil
		})
		if f.OK && state == outbox.StateSent {
			f.Value = v.handlerOf(route).Excuse(f.Value, about)
		}
		h := handling{Consumer: name, State: f.Value.State, Text: "querying the inbox of " + name + "…", Lacking: state == outbox.StateSent && f.Value.State == overview.NotHandled}
		if h.State == overview.NotHandled && !h.Lacking && state != admin.Unknown && state != admin.Skipped && state != admin.NoRoute {
			h.Text = "not handled by " + name + ": the route has not delivered it"
		} else if f.OK {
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
