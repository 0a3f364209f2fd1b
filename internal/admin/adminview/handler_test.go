package adminview

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

var (
	refund        = contract.Event{Topic: "orders", Type: "refunded"}
	ignoresRefund = admin.RelayTraffic{Calls: &storage.Calls{Inbox: "mail"}, Events: &contract.Events{Ignored: []contract.Event{refund}}}
	takesAll      = admin.RelayTraffic{Calls: &storage.Calls{Inbox: "mail"}}
	silent        = admin.RelayTraffic{}
)

func handlerWith(to string, workers ...admin.RelayTraffic) Handler {
	return handlerAfter(nil, to, workers...)
}

// handlerAfter is handlerWith for a route whose shard has recorded these events.
func handlerAfter(recorded *contract.Events, to string, workers ...admin.RelayTraffic) Handler {
	s := admin.Status{Routes: []admin.RouteStatus{{Name: "mail", Destinations: []string{to}, Shards: []admin.ShardStatus{{Events: recorded}}}}}
	for _, report := range workers {
		report.Relay = uuid.NewString()
		s.Relays = append(s.Relays, admin.RelayStatus{Owner: report.Relay, Routes: []string{"mail"}})
		if report.Calls != nil {
			s.Routes[0].Traffic = append(s.Routes[0].Traffic, report)
		}
	}
	return HandlerOf(&s, "mail")
}

func TestATypeIsIgnoredOnlyIfEveryWorkerSaysSo(t *testing.T) {
	for name, c := range map[string]struct {
		Handler
		want bool
	}{
		"all ignore":           {handlerWith("handler:mail", ignoresRefund, ignoresRefund), true},
		"its own destination":  {handlerWith("the mailer", ignoresRefund), true},
		"none ignores":         {handlerWith("handler:mail", takesAll), false},
		"a rollout":            {handlerWith("handler:mail", ignoresRefund, takesAll), false},
		"one has no report":    {handlerWith("handler:mail", ignoresRefund, silent), false},
		"no worker":            {handlerWith("handler:mail"), false},
		"the last one ignored": {handlerAfter(ignoresRefund.Events, "handler:mail"), true},
		"one is starting":      {handlerAfter(ignoresRefund.Events, "handler:mail", ignoresRefund, silent), true},
		"a newer one takes it": {handlerAfter(ignoresRefund.Events, "handler:mail", takesAll), false},
		"a broker":             {handlerWith("kafka://broker/orders"), false},
	} {
		if got := c.Ignores(refund.Topic, refund.Type); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// records is an inbox with one message for each consumer. A nil one cannot be read.
type records map[string]uuid.UUID

func (r records) Handled(_ context.Context, consumer string, _ []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	if r == nil {
		return nil, errors.New("permission denied")
	}
	return map[uuid.UUID]time.Time{r[consumer]: {}}, nil
}

func (r records) HasConsumer(_ context.Context, consumer string) (bool, error) {
	return r[consumer] != uuid.Nil, nil
}

func TestWhatIsKnownAboutAHandlersMessage(t *testing.T) {
	now := time.Now()
	m := &outbox.Message{ID: uuid.New(), Topic: refund.Topic, Type: refund.Type, CreatedAt: now.Add(-2 * time.Hour)}
	takes, ignores, others := handlerWith("handler:mail", takesAll), handlerWith("handler:mail", ignoresRefund), records{"mail": uuid.New()}
	for _, c := range []struct {
		handler     Handler
		inbox       overview.Inbox
		layout      admin.Layout
		state, text string
	}{
		{ignores, records{"mail": m.ID}, admin.Layout{}, overview.Handled, "recorded it at noon"},
		{takes, records{"post": m.ID}, admin.Layout{Inboxes: map[string][]string{"mail": {"post"}}}, overview.Handled, "recorded it"},
		{ignores, others, admin.Layout{}, overview.Ignored, "ignores its type"},
		{ignores, records(nil), admin.Layout{}, overview.Ignored, "ignores its type"},
		{takes, others, admin.Layout{}, overview.NotHandled, "A replay reaches"},
		{handlerWith("handler:mail"), others, admin.Layout{}, overview.NotHandled, "may have ignored"},
		{takes, others, admin.Layout{Now: now, InboxRetention: map[string]time.Duration{"mail": time.Hour}}, overview.Unknown, "may have forgotten"},
		{takes, records{}, admin.Layout{}, overview.Unknown, "elsewhere"},
		{takes, records(nil), admin.Layout{}, overview.Unknown, "permission denied"},
		{takes, nil, admin.Layout{}, overview.Unknown, "no access"},
	} {
		got := c.handler.Handling(t.Context(), c.inbox, c.layout, "mail", m)
		if text := got.Text(func(time.Time) string { return "noon" }); got.State != c.state || !strings.Contains(text, c.text) {
			t.Errorf("%s: %s; want %s: %s", got.State, text, c.state, c.text)
		}
	}
}
