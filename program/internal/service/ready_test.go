package service

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/relay"
)

func TestWhatKeepsARelayFromBeingReady(t *testing.T) {
	away := relay.RouteStats{
		Name: "orders", DestinationsKnown: 1, DestinationsAway: 1, BreakerOpen: true, Alarm: true,
		Destinations: []relay.DestinationStats{{Since: time.Unix(0, 0), Alarm: true, Error: "no such queue"}},
	}
	one := away
	one.DestinationsKnown = 2
	for name, tc := range map[string]struct {
		stats          relay.RouteStats
		reasons, notes int
	}{
		"all is well":             {relay.RouteStats{Name: "orders"}, 0, 0},
		"its destination is away": {away, 1, 0},
		"it was refused a moment ago": {relay.RouteStats{
			Name: "orders", DestinationsKnown: 1, DestinationsAway: 1, BreakerOpen: true,
			Destinations: []relay.DestinationStats{{Since: time.Now().Add(time.Hour), Error: "503"}}, // recent, however slow the test is
		}, 0, 1},
		"one destination of two is away":    {one, 0, 1},
		"its shards fail":                   {relay.RouteStats{Name: "orders", Quota: 2, ShardsFailing: []relay.ShardFailure{{Shard: 1}, {Shard: 2}}}, 1, 0},
		"a dead relay still has its shards": {relay.RouteStats{Name: "orders", Quota: 4}, 1, 0},
		"others have all shards":            {relay.RouteStats{Name: "orders"}, 0, 0},
		"it is paused":                      {relay.RouteStats{Name: "orders", Paused: true}, 0, 1},
	} {
		r := readiness{command: new(config.Config).Command}
		if reasons, notes := r.routeReasons(&tc.stats); len(reasons) != tc.reasons || len(notes) != tc.notes {
			t.Errorf("%s: reasons %q, notes %q", name, reasons, notes)
		}
	}
}

func TestReadinessQuotesNoReceiverAndNoHandler(t *testing.T) {
	const payload = `"anna@example.com has card 4111"`
	for handlers, text := range map[bool]string{
		false: "webhookbroker: http://shop:80/hook: the receiver answered 503 Service Unavailable: " + payload,
		true:  "cannot charge " + payload,
	} {
		for name, stats := range map[string]relay.RouteStats{
			"outage":       {Destinations: []relay.DestinationStats{{Since: time.Unix(0, 0), Error: text}}},
			"short outage": {Destinations: []relay.DestinationStats{{Since: time.Now().Add(time.Hour), Error: text}}},
			"alarm":        {Destinations: []relay.DestinationStats{{Alarm: true, Error: text}}},
			"route alarm":  {Alarm: true, LastError: text},
			"breaker":      {BreakerOpen: true, LastError: text},
			"yielded":      {Begun: true, Unfit: "this relay cannot send, and leaves its work to other relays: " + text},
		} {
			r := readiness{handlers: handlers}
			got := fmt.Sprint(r.routeReasons(&stats))
			if strings.Contains(got, "4111") || !strings.Contains(got, "(hidden") || !handlers && !strings.Contains(got, "503 Service Unavailable") {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}

func TestReadinessQuotesNoMalformedResponse(t *testing.T) {
	for _, response := range []string{"4111\r\n", "card 4111\r\n", "HTTP/1.1 200 OK\r\ncard 4111\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: card 4111\r\n\r\n"} {
		receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			fmt.Fprint(conn, response)
		}))
		defer receiver.Close()
		_, err := receiver.Client().Get(receiver.URL)
		if err == nil {
			t.Fatalf("%q is a valid response", response)
		}
		text := strings.ReplaceAll(err.Error(), receiver.URL, "")
		if got := public(text); !strings.Contains(text, "4111") || strings.Contains(got, "4111") {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}
