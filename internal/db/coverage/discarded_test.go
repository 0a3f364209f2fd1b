package coverage

import "testing"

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
