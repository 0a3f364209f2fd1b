package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// lines collects what is logged from level info on.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// with returns the lines that have the text.
func (l *lines) with(text string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}

// Whoever reads the log during an outage sees that it lasts, and afterwards how long
// it was. Whoever looks at the store alone sees it within seconds, with its cause.
func TestAnOutageIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{}), &lines{}
		var mu sync.Mutex
		var fault error
		set := func(err error) { mu.Lock(); defer mu.Unlock(); fault = err }
		route := orders(struct{ outbox.Publisher }{&membroker.Publisher{Broker: membroker.New(), Before: func(context.Context, outbox.Message) error {
			mu.Lock()
			defer mu.Unlock()
			return fault
		}}})
		route.To = "amqp://shop@rabbit/orders"
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil)), Owner: "one"})
		troubles := func() []storage.Trouble {
			t.Helper()
			s, err := memstore.NewAdmin(store).Status(t.Context(), admin.StatusOptions{})
			if err != nil || len(s.Routes) != 1 {
				t.Fatalf("%+v, %v", s, err)
			}
			return s.Routes[0].Troubles
		}
		numbers(t, store, 1, "k")
		time.Sleep(5 * time.Second)
		if got := troubles(); len(got) > 0 {
			t.Errorf("while all is well: %+v", got)
		}
		set(outbox.Refused(fmt.Errorf("amqp://shop:hunter2@rabbit: ACCESS_REFUSED")))
		began := time.Now()
		numbers(t, store, 1, "k")
		time.Sleep(4 * time.Second)
		got := troubles()
		if len(got) != 1 || got[0].Relay != "one" || got[0].Destination != route.To || got[0].Class != "unavailable" || !got[0].Alarm ||
			!strings.Contains(got[0].Error, "ACCESS_REFUSED") || strings.Contains(got[0].Error, "hunter2") || got[0].Since.Sub(began).Abs() > time.Second {
			t.Errorf("after four seconds: %+v", got)
		}
		time.Sleep(84*time.Second - time.Since(began) + 4*time.Second)
		if got := troubles(); len(got) != 1 || got[0].Count < 5 {
			t.Errorf("after a minute and a half: %+v", got)
		}
		set(nil)
		time.Sleep(15 * time.Second)
		if got := troubles(); len(got) > 0 {
			t.Errorf("afterwards: %+v", got)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		for text, n := range map[string]int{"destination unavailable": 1, "still unavailable": 1, "available again": 1} {
			if got := log.with(text); len(got) != n || !strings.Contains(got[0], "amqp://shop@rabbit/orders") {
				t.Errorf("%q: %q", text, got)
			}
		}
		if end := log.with("available again"); len(end) == 1 && !strings.Contains(end[0], "down=1m") {
			t.Errorf("the end does not say how long it was: %q", end)
		}
	})
}

// A broker with many destinations that goes away makes a few lines, not thousands.
func TestManyDestinationsThatGoAwayMakeOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{}), &lines{}
		route := queues(&membroker.Publisher{Broker: membroker.New(), Before: func(context.Context, outbox.Message) error { return outbox.Unavailable(errAway) }})
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
		fillOne(t, store, 200, 1, noKey)
		time.Sleep(90 * time.Second)
		_ = stop()
		if got := log.with("destination unavailable"); len(got) < 2 || len(got) > 10 || !strings.Contains(got[1], "destinations=") {
			t.Errorf("%d lines: %q", len(got), got)
		}
		if got := log.with("still unavailable"); len(got) != 1 || !strings.Contains(got[0], "destinations=200") {
			t.Errorf("a minute later: %q", got)
		}
	})
}
