package docs

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/docs/testdata/snippets"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/programs"
)

const sleepPage = "../../docs/operate/sleep.md"

// The first try reaches a server that hangs up. The script's pause is replaced by the database's waking.
func TestTheHourlyScriptOutlastsARefusedConnection(t *testing.T) {
	db := pgtemplate.Migrated(t, pgstore.Options{})
	exec(t, connect(t, db), `SELECT postrider.enqueue_message('orders', '"left behind"')`)
	hangsUp := httptest.NewUnstartedServer(nil)
	hangsUp.Config.ConnState = func(conn net.Conn, _ http.ConnState) { _ = conn.Close() }
	hangsUp.Start()
	defer hangsUp.Close()

	path := filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH")
	asleep := dbgate.At(t, db, hangsUp.Listener.Addr().String())
	env := programs.Environment(t, "PATH="+path, "POSTRIDER_DB="+asleep, "AWAKE="+db, "POSTRIDER_TO=stdout:")
	script := "sleep() { POSTRIDER_DB=$AWAKE; }\n" + blocksOf(t, sleepPage, "sh")[1]
	code, stdout, stderr := programs.Run(t, env, "/bin/sh", "-c", script)
	if code != 0 || strings.Count(stdout, "left behind") != 1 {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}

// holdShard takes the lease of a route's first shard for two seconds, as an overlapping run does.
func holdShard(t *testing.T, db, route string, topics ...string) {
	store, err := poll.New(poll.Config{Pool: connect(t, db)})
	if err == nil {
		_, err = store.Acquire(t.Context(), storage.Claim{Route: route, Owner: "another run", TTL: 2 * time.Second, Topics: topics})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheRunAfterACommitOutlastsAnotherRun(t *testing.T) {
	db := pgtemplate.Migrated(t, pgstore.Options{Shards: 1})
	var received programs.Output
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&received, r.Body) }))
	defer webhook.Close()
	exec(t, connect(t, db), `SELECT postrider.enqueue_message('orders', '"committed later"')`)

	path := filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH")
	env := programs.Environment(t, "PATH="+path, "POSTRIDER_DB="+db, "POSTRIDER_TO="+webhook.URL+"#signed=false&allow=127.0.0.1")
	holdShard(t, db, "default", "**")
	code, stdout, stderr := programs.Run(t, env, "/bin/sh", "-c", blocksOf(t, sleepPage, "sh")[0])
	if code != 0 || received.String() != `"committed later"` {
		t.Errorf("the webhook got %q; exit code %d:\n%s%s", received.String(), code, stdout, stderr)
	}
}

// Ten requests arrive at once, and each order's handler enqueues a parcel.
func TestDeliverInGoLeavesNoMessageAndNoConnection(t *testing.T) {
	if !strings.Contains(textOf(t, "testdata/snippets/sleep.go"), blocksOf(t, sleepPage, "go")[0]) {
		t.Error("the page's function is not that of testdata/snippets")
	}
	db := pgtemplate.Migrated(t, pgstore.Options{Shards: 1})
	pool := connect(t, db+"&application_name=shop&pool_max_conn_idle_time=500ms&pool_health_check_period=100ms")
	writer := outbox.NewWriter(pgstore.Pgx{})
	handler := inbox.New(pgstore.Inbox{DB: pool}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		if m.Topic == "parcels" {
			return nil
		}
		return writer.Enqueue(ctx, tx, outbox.Message{Topic: "parcels"})
	})
	route := relay.Route{Name: "billing", Topics: []string{"orders", "parcels"}, Publisher: handler}
	request := func() {
		exec(t, pool, `SELECT postrider.enqueue_message('orders', '{}')`)
		if err := snippets.Deliver(t.Context(), pool, route); err != nil {
			t.Error(err)
		}
	}
	holdShard(t, db, route.Name, route.Topics...)
	var requests sync.WaitGroup
	for range 10 {
		requests.Go(request)
	}
	requests.Wait()
	request() // no later request delivers its parcel

	observer := connect(t, db)
	count := func(from string) (n int) {
		if err := observer.QueryRow(t.Context(), `SELECT count(*) FROM `+from).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	if n := count(`postrider.inbox`); n != 22 {
		t.Errorf("%d messages were handled, want 11 orders and 11 parcels", n)
	}
	programs.Eventually(t, "the pool has closed its connections", nil, func() error {
		n := count(`pg_stat_activity WHERE datname = current_database() AND application_name = 'shop'`)
		return programs.Unless(n == 0, "%d are open", n)
	})
}
