package poll_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// acquireRepaired takes the lease after the relay has repaired the shard, and said so.
func (w *world) acquireRepaired() storage.Lease {
	w.tb.Helper()
	if _, err := w.tryAcquire(); err == nil || !strings.Contains(err.Error(), "the relay has repaired this") {
		w.tb.Fatalf("acquire: %v", err)
	}
	return w.acquire()
}

// runRepairs runs each script that status prints, twice.
func (w *world) runRepairs() {
	w.tb.Helper()
	status, err := postgres.NewAdmin(w.pool, "").Status(w.tb.Context(), admin.StatusOptions{})
	if err != nil || len(status.Log) == 0 {
		w.tb.Fatalf("status prints no repair: %v", err)
	}
	for _, problem := range slices.Concat(status.Log, status.Log) {
		w.exec(problem.Mend, pgx.QueryExecModeSimpleProtocol)
	}
}

// In each state, messages that were never sent count as sent, or a careless repair would make them.
// After the relay's own repair, and after the printed one, they arrive in order.
func TestNoRepairLosesAMessage(t *testing.T) {
	testsize.Slow(t)
	const (
		unsent = `SELECT postrider.enqueue('t', convert_to('unsent ' || i, 'UTF8'), 'k') FROM generate_series(1, 3) AS i; `
		empty  = `DELETE FROM postrider.log_0; SELECT setval('postrider.log_0_seq', 1, false); `
		failed = `INSERT INTO postrider.parked (route, shard, seq, state, key, id, created_at, topic, type, content_type, payload)
			SELECT 'route', 0, seq, 'failed', key, id, created_at, topic, type, content_type, payload FROM postrider.log_0 WHERE seq = 2; `
	)
	carried := []string{unsent, `UPDATE postrider.cursor SET pos = 500, seen = pg_current_xact_id()`} // as earlier versions did
	for _, test := range []struct {
		name    string
		steps   []string // after five messages were sent, two hours ago
		byHand  bool     // the relay cannot repair it
		repeats int      // of the five
	}{
		{"a position from another history", carried, false, 0},
		{"the same, beside a failed message", append([]string{failed, `UPDATE postrider.log_0 SET created_at = now()`}, carried...), false, 4},
		{"a position far ahead", []string{unsent, `UPDATE postrider.cursor SET pos = 9000000000000000000, seen = pg_current_xact_id()`}, false, 5},
		{"a new sequence", []string{empty + unsent}, false, 0},
		{"a new sequence, while a failed message has its number", []string{failed + empty + unsent}, true, 0},
		{"a sequence that will meet old rows", []string{`DELETE FROM postrider.log_0 WHERE seq < 5; SELECT setval('postrider.log_0_seq', 1, false); ` + unsent}, true, 0},
		{"a cursor that an earlier version took for restored", []string{empty + unsent, `UPDATE postrider.log_0 SET created_at = created_at - (3 - seq) * interval '1 day';
			UPDATE postrider.cursor SET restored = pos, seen = pg_current_xact_id()`}, false, 0},
		{"a sequence at its end, with unsettled numbers", []string{unsent + `UPDATE postrider.cursor SET pos = 8, unsettled = '{[6,7)}';
			INSERT INTO postrider.gap VALUES ('route', 0, 1, '{[7,9)}'); SELECT setval('postrider.log_0_seq', 9223372036854775000)`}, true, 0},
	} {
		for _, byHand := range slices.Compact([]bool{test.byHand, true}) {
			t.Run(fmt.Sprintf("%s/by hand %t", test.name, byHand), func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				w.exec(`INSERT INTO postrider.log_0 (id, topic, payload, created_at) SELECT gen_random_uuid(), 't', 'sent', now() - interval '2 h' FROM generate_series(1, 5)`)
				lease := w.acquire()
				_, err := w.receive(lease, 5, maxWait)
				must(t, err)
				must(t, lease.Close(t.Context()))
				for _, step := range test.steps {
					w.exec(step, pgx.QueryExecModeSimpleProtocol)
				}
				if byHand {
					if test.byHand && !strings.Contains(test.name, "at its end") {
						if _, err := w.tryAcquire(); err == nil || !strings.Contains(err.Error(), "'postrider status' prints") {
							t.Fatalf("acquire: %v", err)
						}
					}
					w.runRepairs()
					lease = w.acquire()
				} else {
					lease = w.acquireRepaired()
				}
				var got []string
				for !slices.Contains(got, "unsent 3") {
					more, err := w.receive(lease, 1, maxWait)
					must(t, err)
					for _, d := range more {
						got = append(got, string(d.Message.Payload))
					}
				}
				if all := strings.Join(got, ", "); !strings.HasSuffix(all, "unsent 1, unsent 2, unsent 3") || strings.Count(", "+all, ", sent") > test.repeats {
					t.Errorf("received %s", all)
				}
				w.look(lease)
			})
		}
	}
}

// A transaction has drawn an old number, and commits after the relay's repair.
func TestARepairWaitsForOpenTransactions(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`SELECT postrider.enqueue('t', '') FROM generate_series(1, 5)`)
	lease := w.acquire()
	w.receiveSome(lease, 1)
	must(t, lease.Close(t.Context()))
	w.exec(`UPDATE postrider.cursor SET pos = 5, unsettled = '{}'; TRUNCATE postrider.log_0 RESTART IDENTITY`, pgx.QueryExecModeSimpleProtocol)
	open := w.begin()
	defer open.Rollback(t.Context())
	w.enqueue(open, "", "late")
	w.enqueue(w.pool, "", "early")
	lease = w.acquireRepaired()
	w.receiveSome(lease, 1)
	w.commit(open)
	got, err := w.receive(lease, 1, maxWait)
	if err != nil || string(got[0].Message.Payload) != "late" {
		t.Errorf("received %v, %v", got, err)
	}
}

// Applications queue up behind the printed repair. So it gives up if a writer keeps it waiting.
func TestAPrintedRepairDoesNotWaitForAFrozenWriter(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	frozen := w.begin()
	defer frozen.Rollback(t.Context())
	w.enqueue(frozen, "", "open")
	w.exec(`INSERT INTO postrider.log_0 (seq, id, topic, payload) VALUES (25, gen_random_uuid(), 't', '')`)
	problems, err := postgres.Inspect(t.Context(), w.pool, "", 0)
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := w.pool.Exec(ctx, problems[0].Mend, pgx.QueryExecModeSimpleProtocol); err == nil || !strings.Contains(err.Error(), "lock timeout") {
		t.Errorf("the repair returned %v", err)
	}
}
