package poll_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// leaseWithMessage returns a lease that has received one message. It is short, so its waits for locks are, too.
func (w *world) leaseWithMessage() (storage.Lease, storage.Delivery) {
	t := w.tb
	t.Helper()
	store, err := poll.New(poll.Config{Pool: w.pool})
	must(t, err)
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "reader", TTL: time.Second, Topics: []string{"**"}})
	must(t, err)
	w.enqueue(w.pool, "k", "m")
	got, err := lease.Receive(t.Context(), 1)
	must(t, err)
	return lease, got[0]
}

// The end of a settle never reaches the server, so its session keeps the lock on the cursor's row.
func TestHandBackEndsAStalledSettle(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	lease, delivery := w.leaseWithMessage()

	stalled, err := pgconn.Connect(t.Context(), w.url)
	must(t, err)
	defer stalled.Conn().Close()
	frontend := stalled.Frontend()
	frontend.SendParse(&pgproto3.Parse{Query: `UPDATE postrider.cursor SET pos = pos`})
	frontend.SendBind(&pgproto3.Bind{})
	frontend.SendExecute(&pgproto3.Execute{})
	frontend.Send(&pgproto3.Flush{})
	must(t, frontend.Flush())
	for range 3 { // ParseComplete, BindComplete, CommandComplete
		_, err := frontend.Receive()
		must(t, err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	defer cancel()
	success := []storage.Outcome{{Delivery: delivery, State: outbox.StateSent}}
	for lease.HandBack(ctx, success) != nil { // a relay repeats it, too
		must(t, ctx.Err())
	}
	must(t, lease.Close(t.Context()))
}

func TestHandBackNamesALockWait(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	lease, delivery := w.leaseWithMessage()
	indexing := w.begin()
	_, err := indexing.Exec(t.Context(), `LOCK postrider.parked IN SHARE MODE`)
	must(t, err)

	failure := []storage.Outcome{{Delivery: delivery, State: outbox.StateFailed, Attempts: 1}}
	if err := lease.HandBack(t.Context(), failure); !errors.Is(err, contract.ErrLocked) {
		t.Errorf("the error is %v", err)
	}
	must(t, indexing.Rollback(t.Context()))
	must(t, lease.Close(t.Context()))
}

type perMessage func(outbox.Message)

func (perMessage) CallLimits(concurrency int) (int, time.Duration) { return concurrency, 0 }

func (p perMessage) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	p(msgs[0])
	return []outbox.Result{{}}
}

// The call returns only when its discarding command has, and so after its lease was replaced.
func TestSingleRunSendsTheFollowersOfALeftCall(t *testing.T) {
	t.Parallel()
	for name, key := range map[string]string{"with a key": "k", "without one": ""} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			for _, payload := range []string{"first", "second", "third"} {
				w.enqueue(w.pool, key, payload)
			}
			publisher := perMessage(func(m outbox.Message) {
				if string(m.Payload) != "first" {
					return
				}
				w.enqueue(w.pool, "k", "discarded")
				discard := admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "route", Places: []admin.Place{{Seq: 4}}}}
				if _, err := admin.New(postgres.NewAdmin(w.pool, postgres.DefaultSchema)).Act(t.Context(), discard); err != nil {
					t.Error(err)
				}
			})
			store, err := poll.New(poll.Config{Pool: w.pool})
			must(t, err)
			r, err := relay.New(relay.Config{Store: store, Lease: 6 * time.Second, Routes: []relay.Route{{Name: "route", Topics: []string{"**"}, Publisher: publisher}}})
			must(t, err)
			result, err := r.RunOnce(t.Context())
			must(t, err)
			var parked int
			must(t, w.pool.QueryRow(t.Context(), `SELECT count(*) FROM postrider.parked WHERE state <> 'discarded'`).Scan(&parked))
			if result.Sent < 3 || result.More || parked > 0 {
				t.Errorf("the run returns %+v, and leaves %d messages parked", result, parked)
			}
		})
	}
}
