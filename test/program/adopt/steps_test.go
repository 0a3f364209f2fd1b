package adopt_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// leftovers lists all that an adoption creates.
const leftovers = `SELECT name FROM (SELECT proname::text FROM pg_proc UNION SELECT typname::text FROM pg_type UNION SELECT tgname::text FROM pg_trigger
	UNION SELECT name FROM postrider.meta) AS o (name) WHERE name ~ 'adopted'`

func TestSwitchStartsAtTheFirstUnsentRow(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable+`INSERT INTO outbox (payload) VALUES ('early')`)
	r.exec(`SELECT postrider.enqueue_text('other', 'older than the route')`)
	r.run(0, "Nothing was changed", "adopt", "--table", "outbox")
	r.run(0, "1 unsent row, ordered", "adopt", "--table", "outbox", "--move")
	r.await(leftovers, "")
	r.refuses("not adopted yet", "--switch")
	r.adopt()
	r.refuses("already adopted", "--map", "key=")
	b := r.relay()
	r.exec(`INSERT INTO outbox (payload) VALUES ('a'), ('b'), ('c'), ('d'); UPDATE outbox SET status = 'sent' WHERE payload IN ('a', 'c')`)
	r.run(0, "waits for the switch", "status")
	r.run(0, "Do not resume the route by hand", "status")
	r.refuses("not yet sent 1 row", "--switch", "--unsent", "false")
	r.exec(`UPDATE outbox SET status = 'taken' WHERE payload = 'early'`)
	r.refuses("other than pending, sent or failed, such as 'taken'", "--switch")
	r.refuses(`column "nothing" does not exist`, "--switch", "--unsent", "nothing")
	r.run(0, "starts with 3 messages", "adopt", "--table", "outbox", "--switch", "--unsent", "false")
	r.await(`SELECT paused_at IS NOT NULL FROM postrider.route`, "t")
	r.adopt("--switch", "--unsent", "false")
	b.gets("b c d")
	b.stop()
	r.relayAs("renamed", "outbox") // it marks the rows under any name
	r.exec(`INSERT INTO outbox (payload) VALUES ('bad')`)
	r.await(`SELECT status FROM outbox ORDER BY id`, "taken sent sent sent sent failed")
	if log := r.run(0, "", "relay", "--once", "--to", "stdout:", "--route", "renamed", "--change-route"); strings.Contains(log, "adopted for another route") {
		t.Errorf("the renamed route counts as another one:\n%s", log)
	}
	r.run(0, "route remove renamed --yes", adoptArgs("--undo")...)
}

// Each step waits for a transaction that is open, and lets the other ones go on meanwhile.
func TestOpenTransactionsAreNotMissed(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	whileOpen := func(payload string, flags ...string) {
		tx := must(r.pool.Begin(t.Context()))(t)
		defer tx.Rollback(t.Context())
		must(tx.Exec(t.Context(), `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`))(t) // so its message keeps the lower number
		must(tx.Exec(t.Context(), `INSERT INTO outbox (payload) VALUES ($1)`, payload))(t)
		r.run(1, "other transactions hold locks", adoptArgs(append(flags, "--timeout", "0s")...)...)
		var step sync.WaitGroup
		step.Go(func() { r.adopt(flags...) })
		r.await(`SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()`, "t")
		r.exec(`INSERT INTO outbox (payload) VALUES ('next'); UPDATE outbox SET status = 'sent' WHERE payload = 'next'`)
		must(0, tx.Commit(t.Context()))(t)
		step.Wait()
	}
	whileOpen("early")
	r.refuses("not yet sent 1 row", "--switch")
	r.exec(`UPDATE outbox SET status = 'sent'`)
	whileOpen("late", "--switch")
	r.relay().gets("late next")
}

func TestCleaningLeavesTheOverlap(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt()
	r.exec(`INSERT INTO outbox (payload) VALUES ('a')`)
	other := programs.Start(t, r.env, programs.Postrider, "relay", "--to", "stdout:", "--route", "other")
	r.await(`SELECT state FROM postrider.messages WHERE route = 'other'`, "sent")
	other.Said("adopted for another route")
	r.run(1, "its rows go to route other", "status", "--check")
	other.Stop()
	must(postgres.NewCleaner(r.pool, "", 2).Clean(t.Context(), relay.Retention{Sent: 1, Failed: relay.Keep}))(t)
	r.adopt("--switch")
	r.relay().gets("a")
	if out := r.run(0, "", "status"); strings.Contains(out, "its rows go to") {
		t.Errorf("status reports a wrong route although the right one runs:\n%s", out)
	}
}

// The old relay is dead, and the application goes on. The move fails once in the middle.
func TestMoveKeepsTheOrder(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.exec(`INSERT INTO outbox (id, payload) SELECT -n, -n FROM generate_series(1, $1::int) AS n`, testsize.Pick(4500, 200_000))
	r.exec(`INSERT INTO outbox (payload, status) VALUES ('old', 'sent')`)
	r.refuses("--order", "--move", "--order", "nothing")
	r.await(leftovers, "")

	writing, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for writing.Err() == nil {
			r.exec(`INSERT INTO outbox (payload) SELECT 'new' || txid_current() FROM pg_sleep(0.002)`)
		}
	})
	r.exec(`ALTER DOMAIN postrider.message_payload ADD CONSTRAINT interrupt CHECK (value <> '-7')`)
	r.run(1, "interrupt", adoptArgs("--move")...)
	r.run(1, "until the move is finished", "status", "--check")
	r.refuses("until the move is finished", "--undo")
	r.exec(`ALTER DOMAIN postrider.message_payload DROP CONSTRAINT interrupt`)
	r.adopt("--move")
	r.await(`SELECT max(id) > `+r.query(`SELECT max(id) + 2 FROM outbox`)+` FROM outbox`, "t")
	stop()
	writer.Wait()
	r.relay().gets(r.query(`SELECT payload FROM outbox WHERE payload <> 'old' ORDER BY id`))
}

// --unsent decides only about rows whose status does not tell.
func TestMoveAlwaysTakesPendingRows(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable+`INSERT INTO outbox (payload, status) SELECT s, s FROM unnest('{sent,taken,cancelled,pending}'::text[]) AS s`)
	r.refuses("--unsent", "--move")
	r.adopt("--move", "--unsent", "status IN ('taken', 'sent')")
	r.relay().gets("taken pending")
}

func TestUndo(t *testing.T) {
	t.Parallel()
	for name, table := range map[string]string{"unique id": plainTable, "no unique id": strings.Replace(plainTable, "PRIMARY KEY", "", 1)} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, table)
			r.adopt()
			r.exec(`INSERT INTO outbox (payload) VALUES ('a')`)
			r.adopt("--undo")
			r.await(leftovers, "")
			r.refuses("route outbox already exists", "--move")
			r.run(0, "", "route", "remove", "outbox", "--yes")

			r.adopt("--move")
			r.run(1, "still has unsent messages", adoptArgs("--undo", "--timeout", "0s")...)
			r.run(1, "--undo has not finished", "status", "--check")
			r.exec(`INSERT INTO outbox (payload) VALUES ('for the old relay')`)
			b := r.relay()
			r.adopt("--undo")
			r.await(`SELECT status FROM outbox ORDER BY id`, "sent pending")
			r.await(leftovers, "")
			r.exec(`SELECT postrider.enqueue_text('t', 'own', 'k')`)
			b.gets("a own")
		})
	}
}

// The route has the only copy of a deleted row.
func TestUndoDoesNotLeaveAFailedMessageBehind(t *testing.T) {
	t.Parallel()
	r := newRig(t, tableWithoutStatus)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (payload) VALUES ('bad'); DELETE FROM outbox`)
	r.relay()
	r.await(`SELECT state FROM postrider.messages`, "failed")
	r.refuses("route outbox has failed messages", "--undo")
	r.run(0, "", "discard", "--route", "outbox", "--state", "failed", "--yes")
	r.adopt("--undo")
	r.await(leftovers, "")
}

// A message does not count as sent before its row says so.
func TestStatusIsWrittenBeforeTheSettle(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	r.exec(`ALTER TABLE outbox ADD CONSTRAINT never CHECK (status <> 'sent'); INSERT INTO outbox (payload) VALUES ('a')`)
	b := r.relay()
	r.await(`SELECT report::text LIKE '%cannot mark rows in adopted table public.outbox%never%' FROM postrider.member`, "t")
	r.await(`SELECT state FROM postrider.messages`, "pending")
	r.exec(`ALTER TABLE outbox DROP CONSTRAINT never`)
	b.gets("a")

	// Another table's message names the id of one of our rows.
	r.exec(`INSERT INTO outbox (status) VALUES ('failed'); SELECT postrider.enqueue_text('t', 'b', 'k', headers => '{"outbox-id": "2"}')`)
	b.gets("a b")
	r.await(`SELECT status FROM outbox ORDER BY id`, "sent failed")
}

// The stream can bring a message before any statement sees its row. An UPDATE would miss the row.
func TestStatusWaitsForAStreamedRow(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	lease := must(must(poll.New(poll.Config{Pool: r.pool}))(t).Acquire(t.Context(), storage.Claim{Route: "outbox", Owner: "a", TTL: time.Hour, Topics: []string{"**"}}))(t)
	err := lease.Settle(t.Context(), []storage.Outcome{{State: outbox.StateSent, Delivery: storage.Delivery{Seq: 1, Streamed: true}}})
	if err == nil || !strings.Contains(err.Error(), "not in the message table") {
		t.Errorf("settled without its row: %v", err)
	}
}

func TestASingleRunWritesTheStatus(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (payload) VALUES ('a'), ('b')`)
	r.run(0, "sent 2, failed 0, deleted 0\nno message is scheduled for later", "relay", "--once", "--lease", "2m", "--to", "stdout:", "--route", "outbox", "--change-route")
	if got := r.query(`SELECT status FROM outbox ORDER BY id`); got != "sent sent" {
		t.Errorf("the rows are %s", got)
	}
}
