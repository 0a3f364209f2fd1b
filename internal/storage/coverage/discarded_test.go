package coverage

import (
	"testing"
	"time"
)

// withDiscardedBills has the route shop behind three bills. The first and the last are discarded.
func withDiscardedBills(t *testing.T, prepare func(*shardFixture)) *shardFixture {
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders"))
	prepare(f)
	f.enqueue(3, "bills")
	_, err := Discard(t.Context(), f, 0, Selection{1: "bills", 3: "bills"})
	f.must(err)
	return f
}

func TestASubscriptionInheritsDiscardsWhileALeaseIsHeld(t *testing.T) {
	f := withDiscardedBills(t, func(f *shardFixture) { f.columns("shop").Held = true })
	f.heartbeat("shop", subscriberOf("orders", "b*"))
	f.want("after the heartbeat", f.cursor("shop").ToDiscard("bills"), "1 3")
	f.acquire("shop", subscriberOf("orders"))
	f.want("for the lease of an older relay", f.cursor("shop").ToDiscard("bills"), "1 3")
	f.readAll("shop", 3)
	f.want("once one is settled", f.cursor("shop").ToDiscard("bills"), "3")
}

func TestARouteThatOnlyPrintedInheritsDiscardsWhenItSends(t *testing.T) {
	f := withDiscardedBills(t, func(f *shardFixture) { f.acquire("debug", printerOf(false, "**")) })
	f.acquire("debug", printerOf(false, "**"))
	f.want("while it prints", f.cursor("debug").ToDiscard("bills"), "")
	f.acquire("debug", subscriberOf("**"))
	f.want("when it sends", f.cursor("debug").ToDiscard("bills"), "1 3")
}

func TestARepairEndsInheritedDiscards(t *testing.T) {
	f := withDiscardedBills(t, func(*shardFixture) {})
	f.acquire("bills", subscriberOf("bills"))
	f.want("before", f.cursor("bills").ToDiscard("bills"), "1 3")
	f.row.Stored = "" // other messages have these numbers now
	f.acquire("bills", subscriberOf("bills"))
	f.want("afterwards", f.cursor("bills").ToDiscard("bills"), "")
}

func TestADiscardOfAnEarlierReleaseEndsWithItsSecond(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(1, "bills")
	f.row.Stored = `{"discarded":[{"topic":"bills","numbers":[[1,1]],"at":5000000}]}`
	f.acquire("bills", subscriberOf("bills"))
	inherited := f.cursor("bills").record.Discarded
	f.want("within that second", inherited.Has("bills", 1, 5_999_999), "true")
	f.want("after it", inherited.Has("bills", 1, 6_000_001), "false")
}

func TestARouteThatHadAMessageWaitingDoesNotInheritTheDiscardOfADebt(t *testing.T) {
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders", "bills"))
	f.acquire("heir", subscriberOf("fax", "bills"))
	f.enqueue(2, "bills")
	f.deploy("shop", subscriberOf("orders"))
	for seq := range int64(2) { // they share a span
		_, err := Discard(t.Context(), f, 0, f.selectAll(seq+1))
		f.must(err)
	}
	f.deploy("heir", subscriberOf("fax"))
	f.pass(time.Minute)
	f.deploy("heir", subscriberOf("fax", "bills"))
	f.deploy("shop", subscriberOf("orders", "bills"))
	f.want("the route that had them waiting", f.cursor("heir").ToDiscard("bills"), "")
	f.want("the route that owed them", f.cursor("shop").ToDiscard("bills"), "1-2")
}
