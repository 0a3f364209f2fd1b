package adopt_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	statusesSQL = `SELECT payload || '=' || status FROM outbox ORDER BY id`
	unsentSQL   = `SELECT count(*) FROM postrider.messages WHERE state NOT IN ('sent', 'failed', 'discarded')`
	rejectMarks = `ALTER TABLE outbox ADD CONSTRAINT never CHECK (status = 'pending') NOT VALID`
)

// adoptedShard has an adopted table and one shard, so each discard revokes the lease of all calls.
func adoptedShard(t *testing.T) *rig {
	r := rigOn(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 1}), plainTable+`ALTER TABLE outbox ADD topic text`)
	r.adopt("--move")
	return r
}

// insert adds a row for each of these messages of package longcalls.
func (r *rig) insert(names ...string) {
	r.Helper()
	for _, m := range longcalls.Messages(names...) {
		r.exec(`INSERT INTO outbox (topic, key, payload) VALUES ($1, $2, $3)`, m.Topic, m.Key, string(m.Payload))
	}
}

func (r *rig) expect(sql, want string) {
	r.Helper()
	if got := r.query(sql); got != want {
		r.Fatalf("%s: %q, want %q", sql, got, want)
	}
}

// startCalls starts a relay process, and a long call for each of these messages.
func (r *rig) startCalls(names ...string) (*programs.Process, *longcalls.Webhook) {
	hook := longcalls.New(r.T)
	hook.Hold(names...)
	p := programs.Start(r, r.env, programs.Postrider, "relay", "--lease", "1m", hook.Route("outbox"))
	r.insert(names...)
	hook.AwaitStart(names...)
	return p, hook
}

func TestCallsThatOutliveARevokedLeaseMarkTheirRows(t *testing.T) {
	t.Parallel()
	r := adoptedShard(t)
	p, hook := r.startCalls("sent.1", "failed.1", "cancelled.1", "early.1", "early-failure.1")
	r.insert("sent.2", "sent.3", "failed.2", "cancelled.2")
	longcalls.Discard(t, programs.Postrider, r.url, "sent.2", func() { // their settle finds the lease revoked
		hook.Accept("early.1")
		hook.Refuse("early-failure.1")
	})
	r.await(`SELECT status FROM outbox WHERE key LIKE 'early%' ORDER BY id`, "sent failed")
	r.await(`SELECT count(*) FROM postrider.parked WHERE error LIKE '%continued in relay%'`, "3")
	r.expect(`SELECT DISTINCT status FROM outbox WHERE key NOT LIKE 'early%'`, "pending")

	longcalls.Discard(t, programs.Postrider, r.url, "cancelled.1", func() {})
	hook.AwaitCancel("cancelled.1")
	hook.Accept("sent.1")
	hook.Refuse("failed.1")
	r.await(unsentSQL, "0")
	p.Stop()
	// A discard marks no row.
	r.expect(statusesSQL, "sent.1=sent failed.1=failed cancelled.1=pending early.1=sent early-failure.1=failed sent.2=pending sent.3=sent failed.2=sent cancelled.2=sent")
	hook.Expect("sent.1 sent.3", "failed.1 failed.2", "cancelled.1(cancelled) cancelled.2", "early.1", "early-failure.1")
}

// The constraint fails the settle, so only a hand-back can record the results. It is rejected too, until the
// constraint is dropped.
func TestRejectedMarksRepeatNoCall(t *testing.T) {
	t.Parallel()
	r := adoptedShard(t)
	p, hook := r.startCalls("sent.1", "failed.1", "long.1")
	r.insert("sent.2", "failed.2", "long.2")
	r.exec(`CREATE SEQUENCE tries; ALTER TABLE outbox ADD CONSTRAINT never CHECK (status = 'pending' OR nextval('tries') < 0) NOT VALID`)
	hook.Refuse("failed.1")
	hook.Accept("sent.1")
	r.await(`SELECT last_value >= 4 FROM tries`, "t")
	r.await(`SELECT report::text LIKE '%cannot mark rows in adopted table public.outbox%never%' FROM postrider.member`, "t")
	r.expect(`SELECT DISTINCT state FROM postrider.messages`, "pending")

	r.exec(`ALTER TABLE outbox DROP CONSTRAINT never`)
	r.await(unsentSQL, "2")
	r.expect(statusesSQL, "sent.1=sent failed.1=failed long.1=pending sent.2=sent failed.2=sent long.2=pending")
	hook.Accept("long.1")
	r.await(unsentSQL, "0")
	p.Stop()
	r.expect(`SELECT status FROM outbox WHERE key = 'long'`, "sent sent")
	hook.Expect("sent.1 sent.2", "failed.1 failed.2", "long.1 long.2")
}

// take returns a lease on the route outbox.
func (r *rig) take() storage.Lease {
	store := must(poll.New(poll.Config{Pool: r.pool}))(r)
	return must(store.Acquire(r.Context(), storage.Claim{Route: "outbox", Owner: "a", TTL: time.Hour, Topics: []string{"**"}}))(r)
}

func (r *rig) receive(lease storage.Lease, n int) (got []storage.Delivery) {
	for len(got) < n {
		got = append(got, must(lease.Receive(r.Context(), n-len(got)))(r)...)
	}
	return got
}

// No later lease runs, so only the hand-back can have marked the rows.
func TestHandBackMarksTheRows(t *testing.T) {
	t.Parallel()
	r := adoptedShard(t)
	r.insert("sent.1", "failed.1", "retrying.1", "running.1", "lost.1", "other.1")
	lease := r.take()
	got := r.receive(lease, 6)
	r.exec(`UPDATE postrider.cursor SET token = gen_random_uuid()`) // it revokes the lease like a discard, whose command would wait
	got[4].Seq = got[5].Seq                                         // as after a failover, its number now belongs to another message
	outcomes := []storage.Outcome{
		{Delivery: got[0], State: outbox.StateSent},
		{Delivery: got[1], State: outbox.StateFailed, Attempts: 1, Error: "refused"},
		{Delivery: got[2], State: outbox.StateRetrying, Attempts: 1, Error: "refused", RetryAfter: time.Hour},
		{Delivery: got[3], State: outbox.StatePending, Facts: waits.Facts{Wait: waits.Wait{Reason: waits.Running, Call: waits.Call{Token: "A-1"}}}, RetryAfter: time.Hour},
		{Delivery: got[4], State: outbox.StateSent},
	}

	r.exec(rejectMarks)
	err := lease.HandBack(t.Context(), outcomes)
	if _, ok := errors.AsType[*storage.ShardError](err); !ok || !strings.Contains(err.Error(), "change the rows or the constraint") {
		t.Fatalf("a hand-back against a constraint: %v", err)
	}
	r.expect(unsentSQL, "6")

	r.exec(`ALTER TABLE outbox DROP CONSTRAINT never`)
	for range 2 { // as after a lost response
		if err := lease.HandBack(t.Context(), outcomes); err != nil {
			t.Fatal(err)
		}
		r.expect(`SELECT status FROM outbox ORDER BY id`, "sent failed pending pending pending pending")
		r.expect(unsentSQL, "4")
	}
}

// The lease has loaded the adoption, whose function is gone by the time of the hand-back.
func TestHandBackAfterAnUndoneAdoption(t *testing.T) {
	t.Parallel()
	r := adoptedShard(t)
	lease := r.take()
	r.adopt("--undo")
	r.await(leftovers, "")
	r.exec(`SELECT postrider.enqueue_text('t', 'own', 'k')`)
	if err := lease.HandBack(t.Context(), []storage.Outcome{{Delivery: r.receive(lease, 1)[0], State: outbox.StateSent}}); err != nil {
		t.Fatal(err)
	}
	r.expect(`SELECT state FROM postrider.messages`, "sent")
}
