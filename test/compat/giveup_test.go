package compat

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// A released worker has postponed give-up functions. With the released grants, each is called with the handler's error,
// although the handler has attempts left. Only after a retry does a message reach the handler again.
// testdata/make/fa944883.go describes the messages.
func TestReleasedPostponedGiveUps(t *testing.T) {
	sampleSince(t, eighth, func(t *testing.T, version, kind string) {
		db, as := migratedWithRoles(t, version, kind)
		var mu sync.Mutex
		calls := map[string][]string{} // by key
		record := func(m outbox.Message, call string) error {
			mu.Lock()
			defer mu.Unlock()
			calls[m.Key] = append(calls[m.Key], call)
			return nil
		}
		_, handle := openWriter(t, db)
		handler := inbox.New(inboxStore(kind, handle), "charges", inbox.Options{}).
			GiveUp(func(ctx context.Context, _ *sql.Tx, m outbox.Message) error {
				failure := inbox.AttemptOf(ctx).Failure
				call := fmt.Sprintf("give up %s as %s", m.Payload, failure.State)
				if failure.State == outbox.StateFailed {
					call += ": " + failure.Error
				}
				return record(m, call)
			}).
			Publisher(func(_ context.Context, _ *sql.Tx, m outbox.Message) error {
				return record(m, "handle "+string(m.Payload))
			})
		stop := startRelay(t, as("relay"), relay.Route{Name: "charges", Topics: []string{"charges"}, Publisher: handler})

		viewer, charges := openAdmin(t, as("viewer")), admin.Filter{Route: "charges"}
		awaitStates(t, viewer, charges, states{"sent": 8, "failed": 1, "blocked": 1})
		const declined = `the card "4242" is declined`
		broken := list(t, viewer, admin.Filter{Route: "charges", States: []outbox.State{"failed"}})[0]
		if broken.Key != "broken" || !strings.Contains(broken.Error, declined) || !strings.Contains(broken.Error, "the order is unknown") {
			t.Errorf("want broken to have failed with both errors, got %+v", broken)
		}
		succeed(t, as("operator"), "retry", "--route", "charges", "--state", "failed", "--yes")
		awaitStates(t, viewer, charges, states{"sent": 10})
		stop()

		want := map[string][]string{
			"snoozed":     {"give up 1 as failed: " + declined, "handle 2"},
			"unavailable": {"give up 1 as failed: " + declined, "handle 2"},
			"expired":     {"give up 1 as expired", "handle 2"},
			"broken":      {"handle 1", "handle 2"},
		}
		if diff := cmp.Diff(want, calls); diff != "" {
			t.Errorf("calls (-want +got):\n%s", diff)
		}
	}, allDialects...)
}
