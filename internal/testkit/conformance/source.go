package conformance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Source tests what one Lease delivers and records: order, waiting, parking, retries, due times
// and bytes. Store includes it.
func Source[Tx any](t *testing.T, factory Factory[Tx]) {
	for _, group := range []struct {
		name  string
		tests []storeTest[Tx]
	}{
		{"receive", receiveTests[Tx]()},
		{"parked", parkedTests[Tx]()},
		{"key order", keyOrderTests[Tx]()},
		{"operate", operateTests[Tx]()},
		{"due", dueTests[Tx]()},
		{"scheduled", scheduledTests[Tx]()},
		{"bytes", byteTests[Tx]()},
		{"fair", fairTests[Tx]()},
		{"pages", pageTests[Tx]()},
	} {
		t.Run(group.name, func(t *testing.T) { runStoreTests(t, factory, group.tests) })
	}
	t.Run("time zones", func(t *testing.T) { timeZones(t) })
}

// receiveTests test waiting, limits and order, and that no message comes twice.
func receiveTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "waits for a commit", run: func(r *storeRig[Tx]) {
			lease := r.acquire()
			type answer struct {
				ds  []storage.Delivery
				err error
			}
			answers := make(chan answer, 1)
			go func() {
				ctx, cancel := context.WithTimeout(r.ctx, patience)
				defer cancel()
				ds, err := lease.Receive(ctx, 10)
				answers <- answer{ds, err}
			}()
			select {
			case a := <-answers:
				r.tb.Fatalf("Receive returned %v, %v from an empty store", names(a.ds), a.err)
			case <-time.After(silence):
			}
			r.enqueue(messages("k", "a")...)
			a := <-answers
			r.ok("receive", a.err)
			if !slices.Equal(names(a.ds), []string{"a"}) {
				r.tb.Fatalf("received %v, want a", names(a.ds))
			}
		}},
		{name: "ends with its context and goes on afterwards", run: func(r *storeRig[Tx]) {
			lease := r.acquire()
			r.quiet(lease)
			ctx, cancel := context.WithCancel(r.ctx)
			cancel()
			if got, err := lease.Receive(ctx, 1); !errors.Is(err, context.Canceled) || len(got) > 0 {
				r.tb.Fatalf("Receive with a cancelled context returned %v, %v", names(got), err)
			}
			for i := range 5 { // cancelled somewhere in the middle
				ctx, cancel := context.WithTimeout(r.ctx, time.Duration(i)*time.Millisecond)
				_, err := lease.Receive(ctx, 1)
				cancel()
				if !errors.Is(err, context.DeadlineExceeded) {
					r.tb.Fatalf("Receive returned %v, want the context's end", err)
				}
			}
			r.enqueue(messages("k", "a")...)
			r.settle(lease, sent(r.expect(lease, "a")...)...)
		}},
		{name: "never more than asked for", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", numbered(25)...)...)
			lease := r.acquire()
			var all []string
			for _, n := range []int{1, 2, 7, 3, 1, 11} {
				all = append(all, names(r.take(lease, n))...)
			}
			if !slices.Equal(all, numbered(25)) {
				r.tb.Fatalf("received %v", all)
			}
			r.quiet(lease)
		}},
		{name: "never more than asked for, parked or not", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", numbered(10)...)...)
			lease := r.acquire()
			var outcomes []storage.Outcome
			for _, d := range r.take(lease, 10) {
				outcomes = append(outcomes, retrying(d, 0))
			}
			r.settle(lease, outcomes...)
			r.enqueue(messages("", "m11", "m12", "m13", "m14", "m15")...)
			got := r.take(lease, 3)
			for range 6 {
				got = append(got, r.receive(lease, 2)...)
			}
			r.take(lease, 15-len(got))
			r.quiet(lease)
		}},
		{name: "a page boundary neither repeats nor skips", run: func(r *storeRig[Tx]) {
			all := numbered(2100)
			r.enqueue(messages("k", all...)...)
			lease := r.acquire()
			var got []string
			for len(got) < len(all) {
				ds := r.receive(lease, 500)
				got = append(got, names(ds)...)
				r.settle(lease, sent(ds...)...)
			}
			if !slices.Equal(got, all) {
				r.tb.Fatalf("received %d messages, not the %d in order", len(got), len(all))
			}
			r.quiet(lease)
		}},
		{name: "nothing twice while it is unsettled", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a", "b")...)
			lease := r.acquire()
			got := r.expect(lease, "a", "b")
			r.quiet(lease)
			r.settle(lease)
			r.quiet(lease)
			r.settle(lease, sent(got[1])...)
			r.quiet(lease)
			r.enqueue(messages("k", "c")...)
			r.expect(lease, "c")
			r.settle(lease, retrying(got[0], 0))
			r.expect(lease, "a")
			r.quiet(lease)
		}},
		{name: "interrupted it loses nothing", run: interruptedReceive[Tx]},
		{name: "while another goroutine settles", run: receiveBesideSettle[Tx]},
		{name: "a retry put off is not handed out by a Receive under way", run: putOffBesideReceive[Tx]},
	}
}

// receiveBesideSettle runs a producer, a receiver and a settler at the same time.
func receiveBesideSettle[Tx any](r *storeRig[Tx]) {
	const total, keys = 300, 3
	lease := r.acquire()
	failures := make(chan error, 3)
	received := make(chan []storage.Delivery, total)

	go func() {
		for i := range total {
			tx, err := r.h.Begin(r.ctx)
			if err == nil {
				key := fmt.Sprint("k", i%keys)
				err = errors.Join(r.writer.Enqueue(r.ctx, tx, message(key, fmt.Sprintf("%04d", i))), r.h.Commit(r.ctx, tx))
			}
			if err != nil {
				failures <- fmt.Errorf("enqueue: %w", err)
				return
			}
		}
	}()
	go func() {
		defer close(received)
		ctx, cancel := context.WithTimeout(r.ctx, 3*patience)
		defer cancel()
		for n := 0; n < total; {
			got, err := lease.Receive(ctx, 7)
			if err != nil {
				failures <- fmt.Errorf("receive after %d: %w", n, err)
				return
			}
			n += len(got)
			received <- got
		}
	}()
	last := map[string]string{}
	for got := range received {
		for _, d := range got {
			if d.Message.Type <= last[d.Message.Key] {
				r.tb.Fatalf("key %q: %s came after %s", d.Message.Key, d.Message.Type, last[d.Message.Key])
			}
			last[d.Message.Key] = d.Message.Type
		}
		r.settle(lease, sent(got...)...)
	}
	select {
	case err := <-failures:
		r.tb.Fatalf("%v", err)
	default:
	}
	r.quiet(lease)
	r.quiet(r.acquire())
}

// interruptedReceive interrupts Receive again and again. Every message must still come once from
// the message table, and once from the parked messages.
func interruptedReceive[Tx any](r *storeRig[Tx]) {
	const total = 240
	lease := r.acquire()
	all := numbered(total)
	enqueued, seen, parked := 0, 0, 0
	// The time limit varies around the time that a Receive needs here.
	allowed, end := 100*time.Microsecond, time.Now().Add(3*patience)
	for seen < total || parked < total {
		if time.Now().After(end) {
			r.tb.Fatalf("%d of %d came from the log, %d of them a second time from the parked set", seen, total, parked)
		}
		if enqueued < total { // a few at a time, so that a Receive finds fewer than it may return
			r.enqueue(messages("", all[enqueued:enqueued+2]...)...)
			enqueued += 2
		}
		ctx, cancel := context.WithTimeout(r.ctx, allowed)
		got, err := lease.Receive(ctx, 50)
		cancel()
		if err != nil {
			if !errors.Is(err, context.DeadlineExceeded) || len(got) > 0 {
				r.tb.Fatalf("Receive returned %v, %v", names(got), err)
			}
			allowed = min(allowed*5/4+time.Microsecond, time.Second)
			continue
		}
		allowed = allowed * 2 / 3
		var outcomes []storage.Outcome
		for _, d := range got {
			if d.Parked {
				parked++
				outcomes = append(outcomes, sent(d)...)
			} else {
				seen++
				outcomes = append(outcomes, retrying(d, 0))
			}
		}
		r.settle(lease, outcomes...)
	}
	r.quiet(lease)
}

// putOffBesideReceive postpones due messages by an hour, while a Receive looks for due messages
// all the time. No message may come a second time.
func putOffBesideReceive[Tx any](r *storeRig[Tx]) {
	const total = 150
	r.enqueue(messages("", numbered(total)...)...)
	lease := r.acquire()
	var outcomes []storage.Outcome
	for _, d := range r.take(lease, total) {
		outcomes = append(outcomes, retrying(d, 0))
	}
	r.settle(lease, outcomes...)

	ctx, cancel := context.WithCancel(r.ctx)
	received := make(chan storage.Delivery, 2*total)
	var failure error
	go func() {
		defer close(received)
		for {
			got, err := lease.Receive(ctx, 2)
			if err != nil {
				failure = err
				return
			}
			for _, d := range got {
				received <- d
			}
		}
	}()
	seen := map[string]bool{}
	for range total {
		var d storage.Delivery
		select {
		case d = <-received:
		case <-time.After(patience):
			r.tb.Errorf("%d of %d came", len(seen), total)
		}
		if seen[d.Message.Type] || d.Message.Type == "" {
			break
		}
		seen[d.Message.Type] = true
		r.settle(lease, retrying(d, time.Hour))
	}
	time.AfterFunc(silence, cancel)
	for d := range received {
		r.tb.Errorf("%s was handed out again", d.Message.Type)
	}
	if !errors.Is(failure, context.Canceled) {
		r.tb.Errorf("Receive ended with %v", failure)
	}
	if len(seen) != total {
		r.tb.Errorf("%d of %d came once", len(seen), total)
	}
}

// pageTests test how many messages come at once, and how messages are recalled.
func pageTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "a page of large messages ends early", run: func(r *storeRig[Tx]) {
			const n, size = 20, 1 << 20
			var all []outbox.Message
			for i := range n {
				m := message("k", fmt.Sprint(i))
				m.Payload = bytes.Repeat([]byte{'x'}, size)
				all = append(all, m)
			}
			r.enqueue(append(all, message("other", fmt.Sprint(n)))...)
			lease := r.acquire()
			last := r.largePages(lease, n+1, size)[n]
			r.settle(lease, sent(last)...) // saves a position beyond the large ones
			r.close(lease)                 // messages that were delivered but not settled come again
			lease = r.acquire(owner("two"))
			got := r.largePages(lease, n, size)
			var outcomes []storage.Outcome
			for _, d := range got {
				outcomes = append(outcomes, pending(d, time.Millisecond))
			}
			r.settle(lease, outcomes...)
			r.largePages(lease, n, size)
		}},
		{name: "more unsettled messages than a page come again", run: func(r *storeRig[Tx]) {
			const page = 510 // a little more than the built-in stores read at once
			r.enqueue(messages("", numbered(3*page)...)...)
			lease := r.acquire()
			var done, open []storage.Delivery // one long range stays open, and then many short ones
			for i, d := range r.take(lease, 3*page) {
				if i > page && i%2 == 1 {
					done = append(done, d)
				} else {
					open = append(open, d)
				}
			}
			r.settle(lease, sent(done...)...)
			lease = r.acquire() // as after a crash
			r.expect(lease, names(open)...)
			r.quiet(lease)
		}},
		{name: "pending messages are called back", run: func(r *storeRig[Tx]) {
			r.enqueue(message("", "a"), message("", "b"), message("k", "c"), message("k", "d"), message("", "e"))
			lease := r.acquire()
			got := r.expect(lease, "a", "b", "c", "d", "e")
			r.settle(lease, pending(got[0], time.Hour), pending(got[1], time.Hour), pending(got[2], time.Hour), blocked(got[3])[0], retrying(got[4], time.Hour))
			r.quiet(lease)
			numbers := func(ds ...storage.Delivery) (seqs []int64) {
				for _, d := range ds {
					seqs = append(seqs, d.Seq)
				}
				return append(seqs, 1<<40)
			}
			r.ok("recall", lease.Recall(r.ctx, numbers(got[1])))
			r.expect(lease, "b")
			// Blocked messages and retries keep their time.
			r.ok("recall", lease.Recall(r.ctx, numbers(got[2], got[3], got[4])))
			c := r.expect(lease, "c")
			r.quiet(lease)
			r.settle(lease, sent(c...)...)
			r.expect(lease, "d")
			r.ok("recall", lease.Recall(r.ctx, numbers(c[0]))) // c is gone
			r.quiet(lease)
		}},
		{name: "messages that wait for a function are listed and called back", run: func(r *storeRig[Tx]) {
			withoutFunction := func(d storage.Delivery, attempts int) storage.Outcome {
				o := retrying(d, time.Hour)
				o.Attempts, o.Error, o.Facts = attempts, errortext.NoFunction+" it", because(waits.NoFunction)
				return o
			}
			r.enqueue(message("k", "a"), message("k", "b"), message("k", "c"), message("", "d"))
			first := r.acquire()
			got := r.expect(first, "a", "b", "c", "d")
			r.settle(first, slices.Concat([]storage.Outcome{pending(got[0], time.Microsecond), withoutFunction(got[3], 2)}, blocked(got[1], got[2]))...)
			r.settle(first, sent(r.expect(first, "a")...)...)
			next := r.expect(first, "b", "c") // their rows have had no copy so far
			r.settle(first, withoutFunction(next[0], 0), blocked(next[1])[0])
			r.ok("close", first.Close(r.ctx))

			lease := r.acquire()
			r.quiet(lease)
			rows, err := lease.ListParked(r.ctx, string(outbox.StateRetrying), 0, 10)
			r.ok("list", err)
			if len(rows) != 2 || rows[0].Event != contract.EventOf(&got[1].Message) || rows[1].Event != contract.EventOf(&got[3].Message) {
				r.tb.Fatalf("got %+v, want the events of b and d", rows)
			}
			r.ok("recall", lease.Recall(r.ctx, []int64{got[3].Seq}))
			if d := r.expect(lease, "d")[0]; d.Attempts != 2 || d.Wait.Reason != waits.None {
				r.tb.Errorf("got %+v, want its attempts and no reason", d)
			}
			r.ok("recall", lease.Recall(r.ctx, []int64{got[1].Seq}))
			b := r.expect(lease, "b")
			if !b[0].Retried || b[0].Place != storage.PlaceKept {
				r.tb.Errorf("got %+v, want it at its place, and as a retry", b[0])
			}
			r.quiet(lease)
			r.settle(lease, sent(b...)...)
			r.expect(lease, "c")
		}},
		{name: "calling back is fenced", run: func(r *storeRig[Tx]) {
			r.enqueue(message("", "a"))
			lease := r.acquire()
			got := r.expect(lease, "a")
			r.settle(lease, pending(got[0], time.Hour))
			other := r.acquire() // the same owner may take over at once
			if err := lease.Recall(r.ctx, []int64{got[0].Seq}); err == nil {
				r.tb.Fatal("a lease that was lost called a message back")
			}
			r.quiet(other)
			r.ok("recall", other.Recall(r.ctx, []int64{got[0].Seq}))
			r.expect(other, "a")
		}},
	}
}

// largePages receives n messages of the given size. A page may have only a little more bytes
// than storage.PageBytes. The messages of one page may come in several calls.
func (r *storeRig[Tx]) largePages(lease storage.Lease, n, size int) (all []storage.Delivery) {
	r.tb.Helper()
	var want, got []string
	for len(all) < n {
		page := r.receive(lease, 1000)
		if most := storage.PageBytes/size + 1; len(page) > most {
			r.tb.Fatalf("%d messages of %d bytes at once, want at most %d", len(page), size, most)
		}
		all = append(all, page...)
	}
	for i, d := range all {
		want, got = append(want, fmt.Sprint(i)), append(got, d.Message.Type)
	}
	if !slices.Equal(got, want) {
		r.tb.Fatalf("came %q", got)
	}
	return all
}
