package poll_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Messages that wait for a failed one go out in order, though the sequence that gives
// them their places was set back: while a relay parks them, or under a version of the
// relay that took every place from the sequence as it was.
func TestASequenceOfPlacesThatIsBehindKeepsTheOrder(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name            string
		between, parked string // SQL, before and after half of them are parked
	}{
		{"in one lease", `ALTER SEQUENCE postrider.parked_arrival_seq RESTART`, ``},
		{"by an older version", ``, `UPDATE postrider.parked SET arrival = seq - 3 WHERE seq > 3`},
		{"places are given out twice", ``, `UPDATE postrider.parked SET arrival = (seq - 1) % 3 WHERE seq > 1`},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t)
			store, err := poll.New(poll.Config{Pool: w.pool})
			if err != nil {
				t.Fatal(err)
			}
			acquire := func() storage.Lease {
				lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "reader", TTL: time.Minute, Topics: []string{"**"}, Hold: true})
				if err != nil {
					t.Fatal(err)
				}
				return lease
			}
			lease := acquire()
			h := &heldLease{t: t, lease: lease}
			park := func(payloads string) {
				for _, payload := range strings.Split(payloads, "") {
					w.enqueue(w.pool, "k", payload)
				}
				for parked := 0; parked < len(payloads); {
					for _, d := range h.receive(10) {
						state := outbox.StateBlocked
						if string(d.Message.Payload) == "1" {
							state = outbox.StateFailed
						}
						h.settle(storage.Outcome{Delivery: d, State: state, Attempts: 1})
						parked++
					}
				}
			}
			w.exec(`SELECT setval('postrider.parked_arrival_seq', 1000)`)
			park("123")
			if test.between != "" {
				w.exec(test.between)
			}
			park("456")
			if test.parked != "" {
				w.exec(test.parked)
				if err := lease.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				lease = acquire()
			}
			operators := admin.New(postgres.NewAdmin(w.pool, postgres.DefaultSchema))
			if _, err := operators.Act(t.Context(), admin.Request{Action: admin.Retry, Filter: admin.Filter{Route: "route"}, By: "anna"}); err != nil {
				t.Fatal(err)
			}
			all, err := w.receive(lease, 6, maxWait)
			if err != nil {
				t.Fatal(err)
			}
			order := ""
			for _, d := range all {
				order += string(d.Message.Payload)
			}
			if order != "123456" {
				t.Errorf("sent in the order %s", order)
			}
		})
	}
}

// After a logical copy the tables have their rows, and the sequences stand at the
// beginning. Operators can work all the same, and learn what mends it.
func TestActionsAreRecordedWhileTheAuditsSequenceIsBehind(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enqueue(w.pool, "k", "1")
	lease := w.acquire()
	h := &heldLease{t: t, lease: lease}
	h.settle(storage.Outcome{Delivery: h.receive(1)[0], State: outbox.StateFailed, Attempts: 1})
	operators := admin.New(postgres.NewAdmin(w.pool, postgres.DefaultSchema))
	pause := func() {
		t.Helper()
		for _, set := range []func(context.Context, string, string, string) (bool, error){operators.Pause, operators.Resume} {
			if _, err := set(t.Context(), "route", "anna", ""); err != nil {
				t.Fatal(err)
			}
		}
	}
	pause()
	w.exec(`ALTER TABLE postrider.audit ALTER id RESTART`)
	pause()
	pause()
	entries, err := operators.Audit(t.Context(), 0, 10)
	if err != nil || len(entries) != 6 {
		t.Errorf("%d records, want 6: %v", len(entries), err)
	}
}

func TestArrivalsDoNotPassTheirSequence(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k') FROM generate_series(1, 2)`)
	lease := w.acquire()
	for range 2 {
		w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateSent})
	}
	w.exec(`INSERT INTO postrider.parked (route, shard, seq, state, closes, due_at, key, id, topic, created_at, type, content_type)
		SELECT 'route', 0, seq, 'scheduled', false, now(), key, id, topic, created_at, type, content_type FROM postrider.log_0 ORDER BY seq`)
	refused := storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateRetrying, RetryAfter: time.Hour}
	blocked := storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateBlocked}
	w.enqueue(w.pool, "other", "payload") // it gets the highest arrival so far
	w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateRetrying, RetryAfter: time.Hour})
	w.settle(lease, refused, blocked)
	expectArrivalsWithinSequence(t, w)
}

// A late commit gives a message a higher arrival than a later one of its key, and the next lease renumbers both.
func TestRenumberedArrivalsDoNotPassTheirSequence(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k') FROM generate_series(1, 3)`)
	lease := w.acquire()
	w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateRetrying, RetryAfter: time.Hour})
	for range 2 {
		w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateBlocked})
	}
	if err := lease.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.exec(`UPDATE postrider.parked SET arrival = nextval('postrider.parked_arrival_seq') WHERE seq = 2`)
	w.acquire()
	expectArrivalsWithinSequence(t, w)
}

func expectArrivalsWithinSequence(t *testing.T, w *world) {
	t.Helper()
	var ahead int64
	const aheadSQL = `SELECT max(arrival) - pg_sequence_last_value('postrider.parked_arrival_seq') FROM postrider.parked`
	if err := w.pool.QueryRow(t.Context(), aheadSQL).Scan(&ahead); err != nil || ahead > 0 {
		t.Errorf("the rows are %d ahead: %v", ahead, err)
	}
}
