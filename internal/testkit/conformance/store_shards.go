package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// shardTests test that a key always belongs to the same shard.
func shardTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "their number is fixed", shards: 3, run: func(r *storeRig[Tx]) {
			for _, store := range []storage.Store{r.h.Store, r.second()} {
				n, err := store.Shards(r.ctx)
				r.ok("shards", err)
				if n != 3 {
					r.tb.Fatalf("%d shards, want 3", n)
				}
			}
		}},
		{name: "each message is in one of them, equal keys in the same", shards: 4, run: func(r *storeRig[Tx]) {
			const keys, each = 40, 3
			var all []outbox.Message
			for round := range each {
				for k := range keys {
					key := fmt.Sprintf("key-%d", k)
					all = append(all, message(key, fmt.Sprintf("%s/%d", key, round)))
				}
			}
			r.enqueue(all...)
			shardOf, perKey, used := map[string]int{}, map[string][]string{}, 0
			for s, got := range r.drain(4, len(all)) {
				if len(got) > 0 {
					used++
				}
				for _, d := range got {
					key := d.Message.Key
					if at, ok := shardOf[key]; ok && at != s {
						r.tb.Fatalf("key %q is in shards %d and %d", key, at, s)
					}
					shardOf[key] = s
					perKey[key] = append(perKey[key], d.Message.Type)
				}
			}
			if used < 2 {
				r.tb.Fatalf("%d keys went to %d shard", keys, used)
			}
			for k := range keys {
				key := fmt.Sprintf("key-%d", k)
				want := []string{key + "/0", key + "/1", key + "/2"}
				if !slices.Equal(perKey[key], want) {
					r.tb.Fatalf("key %q: received %v, want %v", key, perKey[key], want)
				}
			}
		}},
		{name: "messages without a key are spread", shards: 4, run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", numbered(200)...)...)
			for s, got := range r.drain(4, 200) {
				if len(got) == 0 {
					r.tb.Fatalf("shard %d got none of 200 messages", s)
				}
			}
		}},
		{name: "their leases are apart", shards: 2, run: func(r *storeRig[Tx]) {
			r.acquire(shard(0), owner("one"))
			r.acquireFrom(r.second(), shard(1), owner("two"))
			r.held(r.second(), shard(0), owner("two"))
			r.held(r.h.Store, shard(1), owner("one"))
		}},
		{name: "their parked messages are apart", shards: 2, run: (*storeRig[Tx]).testParkedInTwoShards},
		{name: "their left calls are apart", shards: 2, run: (*storeRig[Tx]).testCallsInTwoShards},
	}
}

// twin is one of two shards whose messages have the same numbers.
type twin struct {
	key            string
	lease          storage.Lease
	head, follower storage.Delivery
}

// twins enqueues two messages of one key in each of two shards, and receives them under leases with Hold. They are
// called "head 0" and "follower 0" in shard 0, and likewise in shard 1.
func (r *storeRig[Tx]) twins() (both [2]twin) {
	r.tb.Helper()
	for s := range both {
		key := "k"
		for stored.Shard(key, len(both)) != s {
			key += "k"
		}
		want := []string{fmt.Sprint("head ", s), fmt.Sprint("follower ", s)}
		r.enqueue(messages(key, want...)...)
		lease := r.acquire(shard(s), hold(true))
		got := r.expect(lease, want...)
		both[s] = twin{key, lease, got[0], got[1]}
	}
	return both
}

// Whatever happens in shard 1, the failed message of shard 0 must keep its key closed.
func (r *storeRig[Tx]) testParkedInTwoShards() {
	both := r.twins()
	for _, s := range both {
		r.settle(s.lease, failed(s.head), blocked(s.follower)[0])
	}
	r.operate(admin.Operation{Action: admin.Retry, Route: "route", Shard: 1, Seqs: []int64{both[1].head.Seq}})
	r.settle(both[1].lease, failed(r.expect(both[1].lease, "head 1")[0]))
	r.closedKeys(r.acquire(shard(1), hold(true)), map[string]int{both[1].key: 2})

	releasing := r.acquire(shard(1), hold(false)) // as in a rolling deploy that changes on_failure
	r.settle(releasing, sent(r.expect(releasing, "follower 1")...)...)
	r.closedKeys(r.acquire(shard(1)), nil)

	holding := r.acquire(shard(0), hold(true))
	r.closedKeys(holding, map[string]int{both[0].key: 2})
	r.quiet(holding)
}

// Both calls have the same token, and fail. Each failure follows the rule of its own shard's holder.
func (r *storeRig[Tx]) testCallsInTwoShards() {
	both := r.twins()
	for _, s := range both {
		leased := storage.Outcome{Delivery: s.head, State: outbox.StatePending, RetryAfter: time.Hour, Facts: inCall}
		r.ok("hand back", s.lease.HandBack(r.ctx, []storage.Outcome{leased, blocked(s.follower)[0]}))
		r.close(s.lease)
	}
	holding, releasing := r.acquire(shard(0), owner("two"), hold(true)), r.acquire(shard(1), owner("two"), hold(false))
	for _, s := range slices.Backward(both[:]) {
		held, err := s.lease.RenewCalls(r.ctx, callToken, []int64{s.head.Seq})
		r.ok("renew the call", err)
		if !slices.Equal(held, []int64{s.head.Seq}) {
			r.tb.Fatalf("the call of %s holds the numbers %v", s.head.Message.Type, held)
		}
		r.ok("end the call", s.lease.EndCalls(r.ctx, callToken, []storage.Outcome{failed(s.head)}))
	}
	r.settle(releasing, as(outbox.StateFailed, r.expect(releasing, "head 1")...)...)
	r.settle(releasing, sent(r.expect(releasing, "follower 1")...)...)
	r.quiet(holding)
	for name, holds := range map[string]bool{"head 0": true, "head 1": false} {
		items := r.list(admin.Filter{Type: name}, 10)
		if len(items) != 1 || items[0].State != outbox.StateFailed || items[0].Holds != holds {
			r.tb.Errorf("%s is %+v, want it failed; holding its key: %t", name, items, holds)
		}
	}
}

// drain receives n messages from all shards together. It returns them by shard.
func (r *storeRig[Tx]) drain(shards, n int) [][]storage.Delivery {
	r.tb.Helper()
	leases, all := make([]storage.Lease, shards), make([][]storage.Delivery, shards)
	for s := range shards {
		leases[s] = r.acquire(shard(s))
	}
	total := 0
	for end := time.Now().Add(patience); total < n; {
		for s := range shards {
			got, _ := r.receiveWithin(leases[s], silence)
			all[s] = append(all[s], got...)
			total += len(got)
		}
		if time.Now().After(end) {
			r.tb.Fatalf("received %d messages of %d", total, n)
		}
	}
	for s := range shards {
		r.quiet(leases[s])
	}
	return all
}
