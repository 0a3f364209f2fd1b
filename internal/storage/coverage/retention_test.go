package coverage

import (
	"testing"
	"time"
)

// dropBills adds the route "shop". It loses the topic "bills" before it has read the messages so far,
// and then passes them over.
func (f *shardFixture) dropBills() {
	f.acquire("shop", subscriberOf("orders", "bills"))
	f.deploy("shop", subscriberOf("orders"))
	f.readAll("shop")
}

func (f *shardFixture) markLate(route string, numbers Set, retention time.Duration) (marked Set, valid time.Duration) {
	f.update(route, func(c *Cursor, _ int64) { marked, valid = c.MarkLate(numbers, retention) })
	return marked, valid
}

func (f *shardFixture) discard(seqs ...int64) []int64 {
	f.t.Helper()
	changed, err := Discard(f.t.Context(), f, 0, f.selectAll(seqs...))
	f.must(err)
	return changed
}

func TestOnlyTopicsOfSomeRouteAreDeletable(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders", "bills")
	f.want("without a route", f.shard().Deletable("orders", 0), "")
	f.send("shop", subscriberOf("orders"))
	f.want("orders", f.shard().Deletable("orders", 0), "1-")
	f.want("bills", f.shard().Deletable("bills", 0), "")
	f.want("every topic", f.shard().Deletable(EveryTopic, 0), "")
	f.send("audit", subscriberOf("**"))
	f.want("every topic, beside a route that takes all", f.shard().Deletable(EveryTopic, 0), "1-")
}

func TestWhatARouteOwesStaysAlthoughAnotherHasSentIt(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders", "bills")
	f.send("audit", subscriberOf("**"))
	f.dropBills()
	s := f.shard()
	f.want("bills", s.Deletable("bills", 0), "5-")
	f.want("bills, from the cache", s.Deletable("bills", 0), "5-")
	f.want("orders", s.Deletable("orders", 0), "1-")
	f.want("every topic", s.Deletable(EveryTopic, 0), "5-")
	f.want("unrouted for the debtor", s.Unrouted("shop", "bills"), "1-4")
	f.want("unrouted for the other", s.Unrouted("audit", "bills"), "")
	f.want("states on the shard", s.States("bills"), "unrouted 1-4")
	f.want("states on the route", f.cursor("shop").States("bills"), "skipped 1-4")
}

func TestARouteOwesNothingThatItHasRead(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders", "bills")
	f.send("audit", subscriberOf("**"))
	f.acquire("shop", subscriberOf("orders", "bills"))
	f.readAll("shop", 2)
	f.deploy("shop", subscriberOf("orders"))
	f.readAll("shop")
	f.want("bills", f.shard().Deletable("bills", 0), "1 3-")
	f.want("every topic", f.shard().Deletable(EveryTopic, 0), "1 3-")
	f.want("states", f.cursor("shop").States("bills"), "sent 1 3-4, skipped 2")
}

func TestTheRetentionOfALateMessageBeginsWhenItIsSent(t *testing.T) {
	const retention = time.Minute
	f := newShardFixture(t)
	f.enqueue(3, "orders", "bills")
	f.send("audit", subscriberOf("**"))
	f.send("shop", subscriberOf("orders"))
	f.markLate("shop", Between(2, 4), retention)
	f.pass(retention - time.Microsecond)
	s := f.shard()
	f.want("late", s.Late(retention), "3-4")
	f.want("orders", s.Deletable("orders", retention), "1-2 5-")
	f.want("a topic that the route does not read", s.Deletable("bills", retention), "1-")
	f.want("every topic", s.Deletable(EveryTopic, retention), "1-2 5-")

	f.markLate("audit", Between(5, 6), retention)
	f.want("late on either route", f.shard().Late(retention), "3-4 6")
	f.pass(time.Microsecond)
	f.want("late, after the retention", f.shard().Late(retention), "6")
	f.want("orders, after the retention", f.shard().Deletable("orders", retention), "1-5 7-")
}

func TestLateMarksOfATenthOfTheRetentionShareOneEntry(t *testing.T) {
	const retention = 100 * time.Second
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders"))
	for i, step := range []struct {
		after         time.Duration
		marked, valid string
		entries       string
	}{
		{0, "1", "10s", "1"},
		{9 * time.Second, "1-2", "1s", "1"},
		{time.Second, "3", "10s", "2"},
		{retention, "4", "10s", "1"},
	} {
		f.pass(step.after)
		marked, valid := f.markLate("shop", Between(int64(i), int64(i+1)), retention)
		f.want("marked", marked, step.marked)
		f.want("valid", valid, step.valid)
		f.want("entries", len(f.cursor("shop").record.Late), step.entries)
	}
	f.want("the delay with a short retention", LateAfter(2*time.Second), "1s")

	var scattered Set
	for n := range int64(2 * maxRanges) {
		scattered = append(scattered, Range{10 + 2*n, 10 + 2*n})
	}
	marked, _ := f.markLate("shop", scattered, retention)
	f.want("too many ranges", marked, "4 10-264")
}

func TestTheRetentionOfADiscardedMessageBeginsWhenItIsDiscarded(t *testing.T) {
	const retention = time.Minute
	f := newShardFixture(t)
	f.enqueue(2, "orders", "bills")
	f.dropBills()
	f.pass(300 * time.Millisecond) // only whole seconds count
	f.want("discarded", f.discard(1, 2), "[2]")
	f.pass(retention - 301*time.Millisecond)
	f.want("within the retention", f.shard().Deletable("bills", retention), "")
	f.pass(time.Millisecond)
	s := f.shard()
	f.want("after it", s.Deletable("bills", retention), "2")
	f.want("numbers", s.Discarded(), "2")
	f.want("unrouted", s.Unrouted("shop", "bills"), "1 3-")
}

func TestADiscardedMessageStaysAlsoWhenARouteTakesEveryTopicLater(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "bills")
	f.discard(2)
	f.want("states", f.shard().States("bills"), "unrouted 1 3, discarded 2")
	f.send("audit", subscriberOf("**"))
	f.want("every topic", f.shard().Deletable(EveryTopic, time.Minute), "1 3-")
}

func TestOpenNumbersAndThePositionOfAllRoutes(t *testing.T) {
	f := newShardFixture(t)
	f.want("without a route", f.shard().ReadByPresent(), "0")
	f.acquire("shop", subscriberOf("orders"))
	f.acquire("console", printerOf(false, "**"))
	f.enqueue(5, "orders")
	f.readAll("console", 4)
	f.enqueue(5, "orders")
	f.readAll("shop", 2)
	f.want("open", f.shard().Needed("orders"), "2 4 6-")
	f.want("read by all", f.shard().ReadByPresent(), "5")
}

func TestWhenPrintingIsAnOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		printer          Subscriber
		beside           []string // the topics of a route that sends
		deletable        string
		reported, debtor string
		onlyPrinted      string
	}{
		"alone":                       {printer: printerOf(false, "**"), deletable: "1-", onlyPrinted: "map[]"},
		"all topics beside a route":   {printer: printerOf(false, "**"), beside: []string{"orders"}, reported: "1-3", onlyPrinted: "map[]"},
		"named topics beside a route": {printer: printerOf(false, "logs", "orders"), beside: []string{"orders"}, onlyPrinted: "map[console:[logs]]"},
		"other topics beside a route": {printer: printerOf(false, "traces"), beside: []string{"orders"}, reported: "1-3", onlyPrinted: "map[console:[traces]]"},
		"with DeletePrinted":          {printer: printerOf(true, "logs"), beside: []string{"orders"}, deletable: "1-", onlyPrinted: "map[]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newShardFixture(t)
			f.enqueue(3, "logs")
			f.send("console", c.printer)
			if c.beside != nil {
				f.send("shop", subscriberOf(c.beside...))
			}
			f.want("deletable", f.shard().Deletable("logs", 0), c.deletable)
			f.want("only printed", f.shard().OnlyPrinted(), c.onlyPrinted)
			f.want("debtor", f.shard().Debtor("logs", Range{1, 3}), c.debtor)
			reported, _ := f.findUnrouted(100, 100)
			f.want("reported", reported, c.reported)
		})
	}
}

func TestDeletePrintedAppliesOnlyToTopicsThatHadIt(t *testing.T) {
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders"))
	f.enqueue(2, "logs", "traces")
	f.acquire("console", printerOf(false, "**"))
	f.readAll("console", 4)
	f.deploy("console", printerOf(true, "logs"))
	f.acquire("console", printerOf(true, "logs"))
	f.readAll("console")
	f.want("logs", f.shard().Deletable("logs", 0), "1-")
	f.want("traces", f.shard().Deletable("traces", 0), "")
	f.want("the debtor of traces", f.shard().Debtor("traces", Range{1, 4}), "")

	f.deploy("console", printerOf(true, "metrics"))
	f.acquire("console", printerOf(true, "metrics"))
	f.want("logs, after the route has lost them", f.shard().Deletable("logs", 0), "1-4")
	f.acquire("console", printerOf(false, "metrics"))
	f.want("logs, without the setting", f.shard().Deletable("logs", 0), "")
}

func TestPrintingHidesNothingThatARouteShouldHaveSent(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "bills")
	f.dropBills()
	f.enqueue(2, "bills")
	f.send("console", printerOf(false, "bills"))
	f.readAll("shop")
	reported, _ := f.findUnrouted(100, 100)
	f.want("what the route owes", reported, "1-3")
	f.deploy("shop", subscriberOf("orders", "bills"))
	reported, _ = f.findUnrouted(100, 100)
	f.want("what the route could send", reported, "1-5")
}

func TestARouteThatHasSentOnceCountsForEver(t *testing.T) {
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders"))
	for _, s := range []Subscriber{printerOf(false, "logs"), {Topics: []string{"logs"}}, printerOf(false, "logs")} {
		f.acquire("console", s)
	}
	f.want("logs", f.shard().Deletable("logs", 0), "1-")
}
