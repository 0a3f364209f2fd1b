package compat

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// A released version left a route in the middle of a change of topics. This version shows the same
// states, deletes nothing that is unsent, and sends the rest. testdata/make/986af91a.go describes the messages.
func TestReleasedChangeOfTopics(t *testing.T) {
	sampleSince(t, fourth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		checkStates(t, db, "--route notify",
			"fax-dropped failed", "fax-sent sent", "mail-discarded discarded", "mail-pending pending", "mail-sent sent",
			"mail-snoozed retrying", "pair blocked", "pair pending", "push-skipped skipped", "sms-passed unrouted")
		checkStates(t, db, "--topic typo,junk --state unrouted,discarded", "junk discarded", "typo unrouted")
		checkStates(t, db, "--route reports", "report-late sent")
		var status admin.Status
		if err := json.Unmarshal([]byte(succeed(t, db, "status", "--json")), &status); err != nil {
			t.Fatal(err)
		}
		if route := status.Route("reports"); route == nil || route.RetentionSent != "1000h0m0s" {
			t.Errorf("the route reports has lost its retention: %+v", route)
		}

		for _, route := range status.Routes {
			if slices.Contains([]string{"reports", "news", "print", "invoices", "shipments", "fees"}, route.Name) {
				catchUp(t, db, route)
			}
		}
		cleanAtOnce(t, db)
		for key, want := range map[string]bool{
			"mail-sent": false, "fax-sent": false, "junk": false, "push-skipped": false,
			"fax-dropped": true, "sms-passed": true, "typo": true, "metrics": true, "pair": true, "mail-snoozed": true, "mail-pending": true,
		} {
			if got := isStored(t, db, kind, key); got != want {
				t.Errorf("after retention, %s is stored: %t, want %t", key, got, want)
			}
		}

		broker := serve(t, db, "notify", "mail", "sms", "push")
		awaitKeys(t, broker, "mail-pending", "mail-snoozed", "pair", "pair")
		var pair []string
		for _, m := range broker.Messages("notify") {
			if m.Key == "pair" {
				pair = append(pair, m.Topic)
			}
		}
		if want := []string{"sms", "mail"}; !slices.Equal(pair, want) {
			t.Errorf("the messages of one key came as %v, want %v", pair, want)
		}
		succeed(t, db, "replay", "--route", "notify", "--state", "unrouted", "--topic", "sms", "--yes")
		awaitKeys(t, broker, "mail-pending", "mail-snoozed", "pair", "pair", "sms-passed")
	}, anyStore("postgres")...)
}

func TestReleasedDiscardHoldsForANewRoute(t *testing.T) {
	sampleSince(t, fourth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		catchUp(t, db, admin.RouteStatus{Name: "later", Topics: []string{"junk", "typo"}})
		checkStates(t, db, "--route later", "junk discarded", "typo sent")
	}, anyStore("sqlite")...)
}

// checkStates checks the key and state of each message that list finds, in sorted order.
func checkStates(t *testing.T, db, filter string, want ...string) {
	t.Helper()
	var page admin.Page
	if err := json.Unmarshal([]byte(succeed(t, db, strings.Fields("list --json "+filter)...)), &page); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range page.Messages {
		got = append(got, m.Key+" "+string(m.State))
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("list %s (-want +got):\n%s", filter, diff)
	}
}

// catchUp runs a route once, in a relay of its own. Retention keeps what a route has yet to read.
func catchUp(t *testing.T, db string, status admin.RouteStatus) {
	t.Helper()
	route := relay.Route{Name: status.Name, Topics: status.Topics, Publisher: &membroker.Publisher{Broker: membroker.New()}}
	if len(status.Destinations) > 0 {
		route.To = status.Destinations[0]
	}
	runOnce(t, db, relay.Config{Routes: []relay.Route{route}})
}

// cleanAtOnce deletes all that retention may delete, however young it is.
func cleanAtOnce(t *testing.T, db string) {
	t.Helper()
	cleaner := openStore(t, db)
	for more := true; more; {
		cleaned, err := cleaner.Clean(t.Context(), relay.Retention{Sent: time.Nanosecond, Failed: time.Nanosecond})
		if err != nil {
			t.Fatal(err)
		}
		more = cleaned.More
	}
}

// isStored reports whether a message of the key is in a message table.
func isStored(t *testing.T, db, kind, key string) bool {
	t.Helper()
	table := "postrider_log_"
	if kind == "postgres" {
		table = "postrider.log_"
	}
	query := "SELECT m.key FROM " + table + "0 AS m UNION SELECT m.key FROM " + table + "1 AS m"
	return slices.Contains(column(t, connect(t, db), query), key)
}

// awaitKeys waits until the broker has exactly the messages with these sorted keys.
func awaitKeys(t *testing.T, broker *membroker.Broker, want ...string) {
	t.Helper()
	programs.Eventually(t, "the messages come", nil, func() error {
		var got []string
		for _, m := range broker.Messages("notify") {
			got = append(got, m.Key)
		}
		slices.Sort(got)
		return programs.Unless(slices.Equal(got, want), "%v have come, want %v", got, want)
	})
}
