package compat

import (
	"context"
	"database/sql"
	"encoding/json"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// label is the payload of a stored message, as testdata/make writes it. Orders and
// Audit say what the route of that name had done with it.
type label struct {
	Key           string
	N             int
	Orders, Audit string
}

// arrived are the labels that a broker has, in the order in which they came.
func arrived(t *testing.T, b *membroker.Broker) (all []label) {
	t.Helper()
	for _, m := range b.Messages("orders") {
		var l label
		if err := json.Unmarshal(m.Payload, &l); err != nil {
			t.Fatal(err)
		}
		if l.Key != m.Key || m.Headers["trace"] != "abc" {
			t.Errorf("%+v is not as it was enqueued", m)
		}
		all = append(all, l)
	}
	return all
}

// The migrations keep every row, and a relay of this version finishes what a released one left: each
// message that was owed arrives once and in order, and nothing that was sent comes again.
func TestStoredMessagesAreFinished(t *testing.T) {
	eachSince(t, first, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		migrateKeepingEveryRow(t, version, db)
		sentWithGrants := version != first && (kind == "postgres" || kind == string(mysqltest.MariaDB))
		if sentWithGrants && !testsize.Wide() {
			return // TestReleasedGrants does the rest
		}
		finishStored(t, version, func(string) string { return db })
	}, allDialects...)
}

// MariaDB stands for MySQL in the other samples, but the two change tables in different ways.
func TestStoredMessagesAreFinishedOnMySQL8(t *testing.T) {
	t.Parallel()
	db := released(t, latest, string(mysqltest.MySQL8))
	migrateKeepingEveryRow(t, latest, db)
	finishStored(t, latest, func(string) string { return db })
}

// finishStored sends the stored messages of the topic orders. as returns the database's URL for a
// role, such as "relay".
func finishStored(t *testing.T, version string, as func(role string) string) {
	receipts, auditTopics := version != first, []string{"**"}
	if isSince(version, fourth) {
		auditTopics = []string{"orders"}
	}
	run := func(args ...string) string { t.Helper(); return succeed(t, as("operator"), args...) }
	store, handle := openStore(t, as("relay")), openInbox(t, as("consumer"))
	orders, audit := membroker.New(), membroker.New()
	r, err := relay.New(relay.Config{
		Store: store, Logger: slog.New(slog.DiscardHandler), Retention: relay.Retention{Sent: relay.Keep, Failed: relay.Keep},
		Routes: []relay.Route{
			{Name: "orders", Topics: []string{"orders"}, Publisher: &membroker.Publisher{Broker: orders}, OnFailure: relay.Hold, Receipts: receipts},
			{Name: "audit", Topics: auditTopics, Publisher: &membroker.Publisher{Broker: audit}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(stop)

	await := func(b *membroker.Broker, want int) {
		t.Helper()
		programs.Eventually(t, "the messages come", nil, func() error {
			n := len(b.Messages("orders"))
			return programs.Unless(n >= want, "%d of %d have come", n, want)
		})
	}
	programs.Eventually(t, "the relay is ready", nil, func() error {
		routes := r.Stats().Routes
		return programs.Unless(len(routes) == 2 && routes[0].Begun && routes[1].Begun, "its routes are %+v", routes)
	})
	const owedByOrders, owedByAudit = 35, 12
	await(orders, owedByOrders)
	if got := arrived(t, audit); len(got) > 0 {
		t.Errorf("a paused route has sent %v", got)
	}
	run("retry", "--route", "orders", "--state", "failed", "--yes")
	await(orders, owedByOrders+3) // with the two that were blocked behind it
	run("resume", "audit")
	await(audit, owedByAudit)
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}

	got := arrived(t, orders)
	checkOrder(t, got)
	for i, l := range got {
		if want := []string{"owed", "failed", "blocked"}; i < owedByOrders && l.Orders != "owed" || !slices.Contains(want, l.Orders) {
			t.Errorf("orders has sent %+v", l)
		}
	}
	got = arrived(t, audit)
	checkOrder(t, got)
	for _, l := range got {
		if l.Audit != "owed" {
			t.Errorf("audit has sent %+v", l)
		}
	}
	if len(arrived(t, orders)) != owedByOrders+3 || len(got) != owedByAudit {
		t.Errorf("%d and %d messages came, want %d and %d", len(arrived(t, orders)), len(got), owedByOrders+3, owedByAudit)
	}
	operator := openAdmin(t, as("operator"))
	for state, want := range map[outbox.State]int{"scheduled": 2, "expired": 2, "discarded": 1, "pending": 0, "blocked": 0, "failed": 0} {
		if got := len(list(t, operator, admin.Filter{Topic: "orders", States: []outbox.State{state}})); got != want {
			t.Errorf("%d messages are %s, want %d", got, state, want)
		}
	}
	if again := handle(t); again {
		t.Error("the inbox has forgotten what was handled")
	}
	if text := run("audit"); !strings.Contains(text, "the archive moves") {
		t.Errorf("the operators' records are not there:\n%s", text)
	}
}

// checkOrder checks that each message came once, and after those before it of its
// key. What was replayed, those of s0, keeps no order.
func checkOrder(t *testing.T, all []label) {
	t.Helper()
	last, seen := map[string]int{}, map[label]bool{}
	for _, l := range all {
		if seen[l] {
			t.Errorf("%+v came twice", l)
		}
		if seen[l] = true; l.N <= last[l.Key] && !(l.Key == "s0" && l.Orders == "owed") {
			t.Errorf("%+v came after number %d of its key", l, last[l.Key])
		}
		last[l.Key] = l.N
	}
}

// openStore opens the relay's store until the test ends.
func openStore(t *testing.T, db string) relay.Store {
	t.Helper()
	var store relay.Store
	var err error
	if path, ok := strings.CutPrefix(db, "sqlite:"); ok {
		store, err = sqlitestore.Open(t.Context(), path, sqlitestore.Options{})
	} else if mysqlurl.Is(db) {
		store, err = mysqlstore.Open(t.Context(), mysqlConfig(t, db))
	} else {
		store, err = poll.New(poll.Config{Pool: openPool(t, db)})
	}
	if err != nil {
		t.Fatal(err)
	}
	if closer, ok := store.(io.Closer); ok {
		t.Cleanup(func() { _ = closer.Close() })
	}
	return store
}

func openPool(t *testing.T, db string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

// openInbox returns a function that handles the message again which the inbox of the
// consumer billing has recorded; it reports whether that had an effect.
func openInbox(t *testing.T, db string) func(*testing.T) bool {
	t.Helper()
	m := outbox.Message{ID: uuid.MustParse("019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90")}
	effect := false
	again := func(handle inbox.Handler) func(*testing.T) bool {
		return func(t *testing.T) bool {
			t.Helper()
			if err := handle(t.Context(), m); err != nil {
				t.Error(err)
			}
			return effect
		}
	}
	apply := func(context.Context, *sql.Tx, outbox.Message) error { effect = true; return nil }
	if strings.HasPrefix(db, "sqlite:") {
		return again(inbox.Once(sqlitestore.Inbox{DB: openStore(t, db).(*sqlitestore.Store).DB()}, "billing", apply))
	}
	if mysqlurl.Is(db) {
		return again(inbox.Once(mysqlstore.Inbox{DB: connect(t, db)}, "billing", apply))
	}
	return again(inbox.Once(pgstore.Inbox{DB: openPool(t, db)}, "billing",
		func(context.Context, pgx.Tx, outbox.Message) error { effect = true; return nil }))
}

// serve runs a relay with one route until the test ends. Without topics it takes that of its name.
func serve(t *testing.T, db, name string, topics ...string) *membroker.Broker {
	t.Helper()
	if len(topics) == 0 {
		topics = []string{name}
	}
	broker := membroker.New()
	startRelay(t, db, relay.Route{Name: name, Topics: topics, Publisher: &membroker.Publisher{Broker: broker, Queue: name}})
	return broker
}
