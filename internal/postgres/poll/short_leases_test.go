package poll_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Short leases follow each other while transactions stay open and end one by one. Each lease hands
// out exactly what has committed since the previous one, wherever the missing numbers were saved.
func TestShortLeasesBesideOpenTransactionsSendEachMessageOnce(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		each   int  // messages of each transaction
		ownRow bool // the first lease lasts until the missing numbers have a row of their own
		inline int
	}{
		{name: "young gaps", each: 2, inline: 1000},
		{name: "old gaps", each: 2, ownRow: true, inline: 1000},
		{name: "many gaps that become few", each: 20, ownRow: true, inline: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.inline = test.inline
			open := []pgx.Tx{w.begin(), w.begin(), w.begin(), w.begin()}
			payloads := make([][]string, len(open))
			var between []string
			for i, tx := range open {
				defer tx.Rollback(t.Context()) // after a failure, the pool could not close otherwise
				for n := range test.each {
					payload := fmt.Sprintf("%d.%d", i, n)
					w.enqueue(tx, "", payload)
					payloads[i] = append(payloads[i], payload)
					w.enqueue(w.pool, "", "between") // so that each missing number is a range
					between = append(between, "between")
				}
			}
			first := w.acquire()
			w.drain(first, between)
			if test.ownRow {
				w.lookUntil(first, `SELECT EXISTS (SELECT FROM postrider.gap)`)
			}
			w.release(first)

			const rolledBack = 1
			for i, tx := range open {
				want := payloads[i]
				if i == rolledBack {
					want = nil
					if err := tx.Rollback(t.Context()); err != nil {
						t.Fatal(err)
					}
				} else {
					w.commit(tx)
				}
				t.Logf("transaction %d has ended", i)

				handedOver := w.acquire()
				w.drain(handedOver, want)
				w.release(handedOver)

				single := w.acquire()
				w.drain(single, nil)
				if _, err := single.Finish(t.Context()); err != nil {
					t.Fatal(err)
				}
				w.release(single)
			}
		})
	}
}

// drain receives and settles all that has committed, and expects exactly these payloads.
func (w *world) drain(lease storage.Lease, want []string) {
	w.tb.Helper()
	ctx, cancel := context.WithTimeout(contract.WithSingleRun(w.tb.Context()), maxWait)
	defer cancel()
	var payloads []string
	var outcomes []storage.Outcome
	for {
		got, err := lease.Receive(ctx, 1000)
		if err != nil {
			w.tb.Fatal(err)
		}
		if len(got) == 0 {
			break
		}
		for _, d := range got {
			payloads = append(payloads, string(d.Message.Payload))
			outcomes = append(outcomes, storage.Outcome{Delivery: d, State: outbox.StateSent})
		}
	}
	if !slices.Equal(payloads, want) {
		w.tb.Fatalf("the lease handed out %q, want %q", payloads, want)
	}
	if err := lease.Settle(ctx, outcomes); err != nil {
		w.tb.Fatal(err)
	}
}

// release ends a lease gracefully.
func (w *world) release(lease storage.Lease) {
	w.tb.Helper()
	if err := lease.Settle(w.tb.Context(), nil); err != nil {
		w.tb.Fatal(err)
	}
	if err := lease.Close(w.tb.Context()); err != nil {
		w.tb.Fatal(err)
	}
}
