package adminview

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Handler is what its workers have reported or recorded about a route's handler. The zero value is a route without one.
type Handler struct {
	inboxes []string           // the names under which it may have recorded messages
	events  []*contract.Events // of each worker that has reported, and if that is not enough, of each shard
}

// HandlerOf returns the handler of a route, which may be unknown to the Status.
func HandlerOf(s *admin.Status, route string) (h Handler) {
	r := s.Route(route)
	if r == nil {
		return h
	}
	for _, to := range r.Destinations {
		if name, ok := strings.CutPrefix(to, "handler:"); ok {
			h.inboxes = append(h.inboxes, name)
		}
	}
	for _, t := range r.Traffic {
		if t.Calls != nil { // a Go program can give a handler's route any destination
			h.inboxes, h.events = append(h.inboxes, t.Calls.Inbox), append(h.events, t.Events)
		}
	}
	isSilent := func(worker admin.RelayStatus) bool {
		return slices.Contains(worker.Routes, r.Name) && !slices.ContainsFunc(r.Traffic, func(t admin.RelayTraffic) bool { return t.Relay == worker.Owner })
	}
	if h.events == nil || slices.ContainsFunc(s.Relays, isSilent) {
		for _, shard := range r.Shards {
			h.events = append(h.events, shard.Events)
		}
	}
	return h
}

// Exists reports whether the route has a handler.
func (h Handler) Exists() bool { return h.inboxes != nil }

// Ignores reports whether all running workers ignore a type, or else the last ones did. Its messages then get no inbox
// record. It is false if that is not known. Earlier workers may have differed.
func (h Handler) Ignores(topic, eventType string) bool {
	event := contract.Event{Topic: topic, Type: eventType}
	wants := func(events *contract.Events) bool { return !events.Ignores(event) }
	return h.events != nil && !slices.ContainsFunc(h.events, wants)
}

// Excuse corrects what a consumer's inbox says about a sent message that it lacks, if the handler ignores its type.
func (h Handler) Excuse(about overview.Handling, m *outbox.Message) overview.Handling {
	isLacking := about.State != overview.Handled && about.State != overview.NotTaken
	if isLacking && h.Ignores(m.Topic, m.Type) {
		about.State, about.Why = overview.Ignored, ""
	}
	return about
}

// inboxTimeout limits the look-up of one message, so that a locked inbox does not hide the message.
const inboxTimeout = 3 * time.Second

// Handling says what has become of a message that the handler's route has sent. inbox may be nil.
func (h Handler) Handling(ctx context.Context, inbox overview.Inbox, layout admin.Layout, route string, m *outbox.Message) overview.Handling {
	ctx, cancel := context.WithTimeout(ctx, inboxTimeout)
	defer cancel()
	about := overview.Handling{Route: route, Consumer: route, IsHandler: true, State: overview.Unknown, Why: "this dashboard has no access to the inbox"}
	if inbox == nil {
		return h.Excuse(about, m)
	}
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.inboxes, layout.Inboxes[route]))))
	at, recorded, isUsed, err := lookUp(ctx, inbox, names, m.ID)
	retention, forgets := layout.InboxRetention[route]
	switch {
	case err != nil:
		about.Why = "cannot read the inbox: " + err.Error()
	case recorded:
		about.State, about.At, about.Why = overview.Handled, at.UTC(), ""
	case forgets && stored.MayBeForgotten(stored.EarliestSend(m.CreatedAt, m.NotBefore), layout.Now, retention):
		about.Why = "the message is older than inbox_retention, so the inbox may have forgotten it"
	case m.Expires.Equal(stored.ErasedExpires):
		about.Why = "the message is erased, and the inbox has no record of it"
	case !isUsed:
		about.Why = "the inbox in this database has no record of any of its messages, so it may keep its inbox elsewhere"
	default:
		about.State, about.Why = overview.NotHandled, ""
	}
	return h.Excuse(about, m)
}

// lookUp searches the inbox under each name. isUsed means that it has other records under one of them.
func lookUp(ctx context.Context, inbox overview.Inbox, names []string, id uuid.UUID) (at time.Time, recorded, isUsed bool, err error) {
	for _, name := range names {
		handled, err := inbox.Handled(ctx, name, []uuid.UUID{id})
		if at, recorded = handled[id]; err != nil || recorded {
			return at, recorded, true, err
		}
		if !isUsed {
			if isUsed, err = inbox.HasConsumer(ctx, name); err != nil {
				return at, false, false, err
			}
		}
	}
	return at, false, isUsed, nil
}
