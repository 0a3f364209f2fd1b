package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// resharded is the folder of a release's second outbox. testdata/make/4ca8aa51_resharded.go describes it.
const resharded = "/resharded"

// keysPerKind is how many keys of that outbox begin with each of "sent", "failed" and "later".
const keysPerKind = 12

// A backlog and parked messages have crossed a released split. With the released grants, each message that
// was owed arrives once, and before the new message of its key.
func TestReleasedReshardedOutbox(t *testing.T) {
	eachSince(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version+resharded, kind)
		as, handle := releasedRoles(t, version, db), connect(t, db)
		migrateKeepingEveryRow(t, version, db)
		expectColumn(t, handle, `SELECT count(DISTINCT shard), count(*) FROM postrider.parked WHERE route = 'orders'`, "6 49")

		wantOrders, wantAudit := map[string][]int{"last": {1}}, map[string][]int{"last": {1}}
		var fresh []outbox.Message
		for i := range keysPerKind {
			wantOrders[""] = append(wantOrders[""], i+1)
			for prefix, owed := range map[string][]int{"sent": {3, 4, 5}, "failed": {1, 2, 3, 4, 5}, "later": {1, 2, 3, 4, 5}} {
				key := fmt.Sprint(prefix, i)
				wantOrders[key], wantAudit[key] = owed, []int{5}
				fresh = append(fresh, labelled(t, label{Key: key, N: 5}))
			}
		}
		if err := pgx.BeginFunc(t.Context(), openPool(t, as("writer")), func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, fresh...)
		}); err != nil {
			t.Fatal(err)
		}
		column(t, handle, `INSERT INTO suppliers VALUES (3, 'new', 0)`)
		column(t, handle, `INSERT INTO shipments (aggregate_id, payload) VALUES ('a', '3')`)

		orders, audit, tables := membroker.New(), membroker.New(), membroker.New()
		stop := startRelay(t, as("relay"),
			relay.Route{Name: "orders", Topics: []string{"orders"}, Publisher: &membroker.Publisher{Broker: orders}, OnFailure: relay.Hold, Receipts: true},
			relay.Route{Name: "audit", Topics: []string{"orders"}, Publisher: &membroker.Publisher{Broker: audit}},
			relay.Route{Name: "suppliers", Topics: []string{"suppliers"}, Publisher: &membroker.Publisher{Broker: tables}},
			relay.Route{Name: "shipments", Topics: []string{"shipments"}, Publisher: &membroker.Publisher{Broker: tables}})
		succeed(t, as("operator"), "retry", "--route", "orders", "--state", "failed", "--yes")
		programs.Eventually(t, "only the scheduled message is left", nil, func() error {
			left := column(t, handle, `SELECT route, key FROM postrider.messages WHERE state <> 'sent' AND route IN ('orders', 'audit')
				UNION ALL SELECT status, id::text FROM shipments WHERE status <> 'sent'`)
			done := slices.Equal(left, []string{"audit far", "orders far"}) && len(tables.Messages("suppliers")) >= 3
			return programs.Unless(done, "these are not sent: %q", left)
		})
		stop()

		if diff := cmp.Diff(wantOrders, numbersByKey(t, orders)); diff != "" {
			t.Errorf("orders (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff(wantAudit, numbersByKey(t, audit)); diff != "" {
			t.Errorf("audit (-want +got):\n%s", diff)
		}
		if suppliers, shipments := len(tables.Messages("suppliers")), len(tables.Messages("shipments")); suppliers != 3 || shipments != 3 {
			t.Errorf("%d messages of suppliers and %d of shipments came, want 3 of each", suppliers, shipments)
		}
	}, "postgres")
}

// The split of 0.7.0 has left a trigger that pins the number of shards.
func TestReleasedReshardedOutboxIsSplitAgain(t *testing.T) {
	sampleSince(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version+resharded, kind)
		as, handle := releasedRoles(t, version, db), connect(t, db)
		succeed(t, as("owner"), "migrate", "up")
		expectHealthyTables := func() {
			t.Helper()
			if out := doctorSays(t, as("relay")); !strings.Contains(out, "the outbox tables are up to date") || strings.Contains(out, "keep_shards") {
				t.Errorf("doctor says:\n%s", out)
			}
		}
		expectHealthyTables()
		const shardsSQL, messagesSQL = `SELECT value FROM postrider.meta WHERE name = 'shards'`, `SELECT route, id, state FROM postrider.messages`
		shards, err := strconv.Atoi(column(t, handle, shardsSQL)[0])
		if err != nil {
			t.Fatal(err)
		}
		more, messages := strconv.Itoa(2*shards), column(t, handle, messagesSQL)

		succeed(t, db, "reshard", "--shards", more, "--yes")
		expectColumn(t, handle, shardsSQL, more)
		expectColumn(t, handle, messagesSQL, messages...)
		expectColumn(t, handle, `SELECT proname FROM pg_proc WHERE proname = 'keep_shards'`)
		expectHealthyTables()
	}, "postgres")
}

// A released relay may sleep through the migration. The budget that it has set must still make a producer notify.
func TestReleasedSleepingRelayIsWoken(t *testing.T) {
	latestSince(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version+resharded, kind)
		as := releasedRoles(t, version, db)
		const budgetSQL = `SELECT budget FROM postrider.idle_state(false)`
		handle := connect(t, as("relay"))
		budget, err := strconv.Atoi(column(t, handle, budgetSQL)[0])
		if err != nil || budget == 0 {
			t.Fatalf("the budget is %d: %v", budget, err)
		}
		listener, err := pgx.Connect(t.Context(), as("relay"))
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close(context.WithoutCancel(t.Context()))
		succeed(t, as("owner"), "migrate", "up")
		if _, err := listener.Exec(t.Context(), `LISTEN postrider_wake`); err != nil {
			t.Fatal(err)
		}

		column(t, connect(t, as("writer")), `SELECT postrider.enqueue('orders', '')::text`)
		expectColumn(t, handle, budgetSQL, "0") // one commit uses all of it
		ctx, cancel := context.WithTimeout(t.Context(), programs.Patience)
		defer cancel()
		if n, err := listener.WaitForNotification(ctx); err != nil || n.Payload != "postrider" {
			t.Errorf("the notification is %+v: %v", n, err)
		}
	}, "postgres")
}

// labelled returns a message like those of testdata/make.
func labelled(t *testing.T, l label) outbox.Message {
	t.Helper()
	payload, err := json.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	return outbox.Message{Topic: "orders", Key: l.Key, Payload: payload, Headers: map[string]string{"trace": "abc"}}
}

// numbersByKey returns the numbers of each key's messages, in the order of their arrival. Those without a key are sorted.
func numbersByKey(t *testing.T, b *membroker.Broker) map[string][]int {
	t.Helper()
	numbers := map[string][]int{}
	for _, l := range arrived(t, b) {
		numbers[l.Key] = append(numbers[l.Key], l.N)
	}
	slices.Sort(numbers[""])
	return numbers
}
