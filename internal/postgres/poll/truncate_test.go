package poll_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// Somebody empties tables, or deletes from them, while producers and a relay are at
// work. What he deleted unsent is gone. Everything that commits afterwards arrives,
// once what status names is mended; so does what he did not delete.
func TestTablesEmptiedUnderLoad(t *testing.T) {
	testsize.Slow(t)
	pool := openPool(t)
	for i, test := range []struct {
		sql   string
		relay string // what it says
		mends bool   // there may be something to mend
	}{
		{`TRUNCATE {s}.log_0`, "", false},
		{`DELETE FROM {s}.log_0`, "", false},
		{`TRUNCATE {s}.log_0 RESTART IDENTITY`, "sequence was altered", true}, // a poll or a settle notices it
		{`TRUNCATE {s}.cursor`, "fenced=true", false},
		{`TRUNCATE {s}.mark`, "lost recent commits", false}, // a poll or a settle notices it
		{`TRUNCATE {s}.parked, {s}.gap, {s}.member, {s}.retention, {s}.route`, "", false},
		{`TRUNCATE {s}.log_0, {s}.cursor, {s}.mark, {s}.parked, {s}.gap, {s}.member, {s}.retention RESTART IDENTITY`, "", false},
	} {
		t.Run(test.sql, func(t *testing.T) {
			t.Parallel()
			o := newOutboxRig(t, pool, fmt.Sprint("emptied ", i), 1, "route")
			_, stop := o.startRelay()
			o.enqueue(2000, "t")
			c := o.startProducers(2)
			o.awaitLong("messages flow", func() bool { return c.committed() > 20 && o.missing("route") == 0 })
			o.exec(test.sql)
			emptied, before := time.Now(), c.committed()
			deletes := strings.Contains(test.sql, "log_0")
			o.awaitLong("producers go on", func() bool { return c.committed() > before+20 })
			if test.mends {
				o.mend("")
			}
			o.awaitLong("producers go on", func() bool { return c.committed() > before+40 })
			c.stop()
			for e, n := range c.errors {
				if !strings.Contains(e, "deadlock") {
					t.Errorf("%d producers failed: %s", n, e)
				}
			}
			o.ids = c.ids
			if deletes {
				kept := o.idsInTheTable()
				o.ids = slices.DeleteFunc(o.ids, func(id uuid.UUID) bool { return c.began[id].Before(emptied) && !slices.Contains(kept, id) })
			}
			o.mend("")
			o.awaitLong("what commits afterwards arrives", func() bool { return o.missing("route") == 0 })
			o.await(fmt.Sprintf("the relay says %q", test.relay), func() bool { return strings.Contains(o.log.String(), test.relay) })
			// What was sent and is gone from the table cannot be recorded.
			if _, unsettled := errors.AsType[*relay.UnsettledError](stop()); unsettled && !deletes {
				t.Error("the relay stopped with messages that are not recorded")
			}
		})
	}
}

// idsInTheTable returns the ids of the messages in shard 0.
func (o *outboxRig) idsInTheTable() (ids []uuid.UUID) {
	o.t.Helper()
	if err := o.pool.QueryRow(o.t.Context(), o.sql(`SELECT ARRAY(SELECT id FROM {s}.log_0)`)).Scan(&ids); err != nil {
		o.t.Fatal(err)
	}
	return ids
}

// A part of the schema is gone: status and the relay's start name it.
func TestPartsOfTheSchemaAreGone(t *testing.T) {
	t.Parallel()
	pool := openPool(t)
	for i, test := range []struct{ sql, says string }{
		{`DROP TABLE {s}.log_1 CASCADE`, "lacks log_1, log_1_seq, messages"},
		{`DROP TABLE {s}.gap CASCADE`, "lacks gap, messages"},
		{`TRUNCATE {s}.meta`, "is empty, as after a schema-only dump: run 'postrider migrate up'"},
	} {
		o := newOutboxRig(t, pool, fmt.Sprint("gone ", i), 2, "route")
		o.exec(test.sql)
		start := func() error {
			store, err := poll.New(poll.Config{Pool: pool, Schema: o.schema})
			if err == nil {
				_, err = store.Shards(t.Context())
			}
			return err
		}
		err := start()
		if err == nil || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v", test.sql, err)
		}
	}
}

// A log is begun anew and messages are enqueued past the position before the relay
// looks again, which settles in between: as test suites do that empty all tables.
// Those with old numbers count as done, and are not passed over in silence; the
// relay's repair brings each once.
func TestALogBegunAnewBetweenTwoLooks(t *testing.T) {
	testsize.Slow(t)
	const anew, back = `TRUNCATE postrider.log_0 RESTART IDENTITY`, `DELETE FROM postrider.log_0; SELECT setval('postrider.log_0_seq', 1, false)`
	settleSees := replace(`least($10`, `greatest(pg_snapshot_xmax(pg_current_snapshot()), $10`)
	blind := replace(`SELECT xid::text FROM`, `SELECT NULL::text FROM`)
	for _, test := range []struct {
		name    string
		sql     string
		looked  bool // a poll has found the sequence well before
		reads   bool // the relay knows of another message, and reads on
		mistake func(string) string
		missed  bool
	}{
		{"settled", anew, true, false, nil, false},
		{"settled at once", anew, false, false, nil, false},
		{"set back, and settled at once", back, false, false, nil, false},
		{"set back, and a settle counts as having seen everything", back, false, false, settleSees, true},
		{"read on", anew, true, true, nil, false},
		{"set back", back, true, true, nil, false},
		{"set back, noticed late", back, true, true, blind, false},
		{"set back, noticed late, and nobody knows what was checked", back, true, true,
			func(sql string) string { return replace("l.seq <= c.checked", "false")(blind(sql)) }, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t)
			w.rewrite = test.mistake
			lease := w.acquire()
			for range 5 {
				w.enqueue(w.pool, "", "before")
			}
			if _, err := w.receive(lease, 5, maxWait); err != nil {
				t.Fatal(err)
			}
			if test.looked {
				w.look(lease) // and settles
			}
			if test.reads {
				w.enqueue(w.pool, "", "before")
				w.enqueue(w.pool, "", "before")
				w.receiveSome(lease, 1)
			}
			w.exec(test.sql)
			for range 9 {
				w.enqueue(w.pool, "", "after")
			}
			if err := lease.Settle(t.Context(), nil); (err != nil) != (test.sql == anew) { // the position is not of the new sequence
				t.Fatalf("settle: %v", err)
			}
			var got []storage.Delivery
			var err error
			if test.looked || test.sql == anew { // otherwise the relay stops here
				ctx, cancel := context.WithTimeout(t.Context(), maxWait)
				got, err = lease.Receive(ctx, 10)
				cancel()
			}
			t.Logf("the lease received %d messages and %v", len(got), err)
			if test.sql == anew && (err == nil || !strings.Contains(err.Error(), "restarted")) {
				t.Errorf("the lease received %d messages and %v", len(got), err)
			}
			if test.sql == back {
				w.settle(lease)
			}
			if err := lease.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			_, err = w.tryAcquire()
			if test.missed {
				if err != nil {
					t.Errorf("with the mistake it was noticed: %v", err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), "numbers from 1 on were used twice") {
				t.Fatalf("acquire: %v", err)
			}
			next := w.acquire()
			if _, err := w.receive(next, 9-len(got), maxWait); err != nil {
				t.Fatal(err)
			}
			w.look(next)
		})
	}
}
