package poll_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// A message that waits may be a number only, and its row in the log may be hidden from
// the relay. Then nothing is done to it: it is not taken for deleted.
func TestAParkedMessageThatIsHiddenIsNotGone(t *testing.T) {
	t.Parallel()
	o := newOutboxRig(t, openPool(t), "hidden parked", 1, "route")
	o.useOtherRole("parked")
	o.exec(`SELECT {s}.enqueue('t', 'x', key => 'k') FROM generate_series(1, 3)`)
	cursor, err := postgres.Acquire(t.Context(), o.relayPool, o.schema, storage.Claim{Route: "route", Owner: "a", TTL: time.Minute, Topics: []string{"**"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	o.exec(`INSERT INTO {s}.parked (route, shard, seq, state, due_at, key, id, topic, created_at, type, content_type)
		SELECT 'route', 0, seq, 'blocked', '-infinity', key, id, topic, created_at, type, content_type FROM {s}.log_0 WHERE seq < 3`)
	o.exec(`ALTER TABLE {s}.log_0 ENABLE ROW LEVEL SECURITY`)

	if due, _, err := cursor.Due(t.Context(), 10, false, nil); err == nil || !strings.Contains(err.Error(), "security hides rows") {
		t.Errorf("reading a hidden message gives %+v, %v", due, err)
	}
	inFlight := storage.Delivery{Seq: 3, State: outbox.StatePending, Message: outbox.Message{ID: uuid.New(), Topic: "t", Key: "k"}}
	waiting := storage.Delivery{Seq: 1, State: outbox.StatePending, Parked: true, Message: outbox.Message{ID: uuid.New(), Topic: "t", Key: "k"}}
	for _, d := range []storage.Delivery{inFlight, waiting} {
		outcome := storage.Outcome{Delivery: d, State: outbox.StateRetrying, Attempts: 1, RetryAfter: time.Minute, Error: "refused"}
		if _, err := cursor.Settle(t.Context(), postgres.Progress{Pos: 3}, []storage.Outcome{outcome}); !refusedByTable(err) {
			t.Errorf("settling number %d without its content: %v", d.Seq, err)
		}
	}
	tx, err := o.relayPool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(t.Context()) //nolint:errcheck // it has failed
	if _, err := o.schema.Operate(t.Context(), tx, admin.Operation{Action: admin.Discard, Route: "route", Seqs: []int64{2}}); !refusedByTable(err) {
		t.Errorf("discarding a message without its content: %v", err)
	}
	if left := o.count(`SELECT count(*) FROM {s}.parked WHERE state = 'blocked'`); left != 2 {
		t.Errorf("%d messages still wait, want 2", left)
	}
}

// Cleaning deletes nothing while it cannot see the row which says that a message is still needed.
func TestCleaningWhileRowsAreHidden(t *testing.T) {
	t.Parallel()
	pool := openPool(t)
	for table, need := range map[string]string{
		"gap":    `INSERT INTO {s}.gap VALUES ('route', 0, 1, '{[1,2)}')`,
		"member": `INSERT INTO {s}.member (owner, routes, expires) VALUES ('b', '{new}', 'infinity')`,
		"parked": `INSERT INTO {s}.parked (route, shard, seq, state, due_at, key, id, topic, created_at, type, content_type)
			SELECT 'route', 0, seq, 'blocked', '-infinity', key, id, topic, created_at, type, content_type FROM {s}.log_0`,
	} {
		t.Run(table, func(t *testing.T) {
			o := newOutboxRig(t, pool, "cleaning "+table, 1)
			o.useOtherRole(table)
			o.exec(`SELECT {s}.enqueue('t', 'x', key => 'k')`)
			o.exec(`INSERT INTO {s}.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started, seen)
				VALUES ('route', 0, 1, gen_random_uuid(), 'a', '-infinity', '{**}', 0, 0, pg_current_xact_id())`)
			cleanLeaves := func(want int) {
				t.Helper()
				_, err := postgres.NewCleaner(o.relayPool, o.schema, 1).Clean(t.Context(), storage.Retention{Sent: time.Nanosecond, Failed: storage.Keep})
				if left := o.count(`SELECT count(*) FROM {s}.log_0`); left != want {
					t.Fatalf("%d messages are left, want %d: %v", left, want, err)
				}
			}
			o.exec(need + `; ALTER TABLE {s}.` + table + ` ENABLE ROW LEVEL SECURITY`)
			cleanLeaves(1)
			o.exec(`DELETE FROM {s}.` + table + `; ALTER TABLE {s}.` + table + ` DISABLE ROW LEVEL SECURITY`)
			cleanLeaves(0)
		})
	}
}

// A statement that misses a message's content writes NULL as its state, which the table parked refuses.
func refusedByTable(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.ColumnName == "state"
}
