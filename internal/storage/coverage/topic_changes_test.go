package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/numset"
)

// subscriptionsText lists a route's subscriptions by their topics, each with its relays and the time until it ends.
func (f *shardFixture) subscriptionsText(route string) string {
	var all []string
	for _, s := range f.cursor(route).Subscriptions() {
		text := fmt.Sprint(s.Topics, slices.Sorted(maps.Keys(s.Relays)))
		if s.Until != 0 {
			text += fmt.Sprint(" ", time.Duration(s.Until-f.row.Now)*time.Microsecond)
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestASubscriptionLastsWhileItHasHeartbeats(t *testing.T) {
	f := newShardFixture(t)
	relay := func(owner, topic string) Subscriber {
		s := subscriberOf(topic)
		s.Owner = owner
		return s
	}
	f.acquire("shop", relay("a", "old"))
	const lease = fixtureLease
	for _, step := range []struct {
		name   string
		after  time.Duration
		from   Subscriber
		want   string
		writes bool
	}{
		{"the only one", time.Hour, relay("a", "old"), "[old] []", false},
		{"a rival", 0, relay("b", "new"), "[new] [b] 50s, [old] [] 50s", true},
		{"within a lease", lease - time.Second, relay("b", "new"), "[new] [b] 41s, [old] [] 41s", false},
		{"after a lease", time.Second, relay("b", "new"), "[new] [b] 50s, [old] [] 40s", true},
		{"the clock goes back", -time.Second, relay("b", "new"), "[new] [b] 51s, [old] [] 41s", true},
		{"the older relay", time.Second, relay("a", "old"), "[new] [b] 50s, [old] [a] 50s", true},
		{"a second relay", lease, relay("c", "new"), "[new] [b c] 50s, [old] [a] 40s", true},
		{"a restart with other topics", lease, relay("a", "new"), "[new] [a b c] 50s, [old] [] 30s", true},
		{"a relay's last heartbeat is old", 29 * time.Second, relay("a", "new"), "[new] [a b c] 50s, [old] [] 1s", true},
		{"the grace period ends", time.Second, relay("a", "new"), "[new] [a c] 49s", true},
		{"the only one again", 0, relay("a", "new"), "[new] []", true},
	} {
		f.pass(step.after)
		f.heartbeat("shop", step.from)
		f.want(step.name, f.subscriptionsText("shop"), step.want)
		f.want(step.name+", writes", slices.Contains(f.writes, "SaveCursor"), fmt.Sprint(step.writes))
	}
}

func TestASubscriptionOwesTheMessagesOfItsGracePeriod(t *testing.T) {
	f := newShardFixture(t)
	f.acquire("shop", subscriberOf("orders", "bills"))
	f.heartbeat("shop", subscriberOf("orders"))
	f.enqueue(2, "bills")
	f.pass(fixtureGrace)
	f.heartbeat("shop", subscriberOf("orders"))
	f.enqueue(2, "bills")
	f.readAll("shop")
	f.want("states", f.cursor("shop").States("bills"), "skipped 1-2")
}

func TestADebtThatAnOlderRelayMayHaveReadIsNotSkipped(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "bills")
	f.acquire("shop", subscriberOf("bills"))
	f.deploy("shop", subscriberOf("orders"))
	stored := f.columns("shop")
	stored.Topics, stored.TopicsFrom, stored.Pos = []string{"bills"}, 1, 1
	f.acquire("shop", subscriberOf("orders"))
	f.deploy("shop", subscriberOf("orders"))
	f.readAll("shop")
	f.want("states", f.cursor("shop").States("bills"), "skipped 2")
}

func TestTopicsChangeAtOnceOnlyWithoutALease(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders", "bills")
	f.acquire("shop", subscriberOf("orders"))
	f.readAll("shop", 2)
	f.want("plain", f.cursor("shop").Plain(), "1-")
	f.columns("shop").Held = true
	f.heartbeat("shop", subscriberOf("bills"))
	c := f.cursor("shop")
	f.want("held", f.writes, "[LockCursors LockShard Outdate SaveCursor]")
	f.want("topics", []any{c.Topics, c.Outdated(), c.Takes("bills"), c.Takes("offers"), len(c.ListedTopics(Range{1, 4}))}, "[[orders] true true false 2]")
	f.want("plain", c.Plain(), "")
	f.want("deletable", f.shard().Deletable("bills", 0), "2 5-")

	f.columns("shop").Held = false
	f.heartbeat("shop", subscriberOf("bills"))
	c = f.cursor("shop")
	f.want("free", f.writes, "[LockCursors SaveTopics SaveCursor]")
	f.want("topics", []any{len(c.Topics), c.TopicsFrom, c.Outdated()}, "[2 4 false]")
	f.want("plain", c.Plain(), "2 5-")
	f.readAll("shop")
	f.want("orders", f.cursor("shop").States("orders"), "sent 1-4")
	f.want("bills", f.cursor("shop").States("bills"), "sent 2, skipped 1 3-4")
}

func TestARouteSkipsTheOlderMessagesOfANewTopic(t *testing.T) {
	f := newTopicFixture(t)
	f.enqueue(1, "bills")
	f.readAll("shop")
	c, s := f.cursor("shop"), f.shard()
	f.want("on the route", c.States("bills"), "sent 9, skipped 1-8")
	f.want("on the shard", s.States("bills"), "unrouted 1-8")
	f.want("unrouted", s.Unrouted("shop", "bills"), "1-8")
	f.want("debtors", []string{s.Debtor("bills", Range{8, 9}), s.Debtor("bills", Range{9, 9}), s.Debtor("offers", Range{1, 9})}, "[shop  ]")
	f.want("has read", []bool{c.HasRead("orders"), c.HasRead("bills")}, "[true false]")
	for last, want := range map[int64]string{2: "1", 3: "2", 100: "4"} {
		n, err := c.CountSkipped(t.Context(), f, "bills", last)
		f.must(err)
		f.want(fmt.Sprint("skipped among the last ", last), n, want)
	}
}

func TestARouteListsWhatItHasReadOrOwesOfALostTopic(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "bills")
	f.send("shop", subscriberOf("orders", "bills"))
	f.enqueue(2, "bills")
	f.dropBills()
	f.enqueue(2, "bills")
	f.readAll("shop")
	c := f.cursor("shop")
	f.want("states", c.States("bills"), "sent 1-2, skipped 3-4")
	f.want("former", c.Former(), "1-4")
	f.want("plain", c.Plain(), "5-")
	f.want("listed topics", []int{len(c.ListedTopics(Range{4, 6})), len(c.ListedTopics(Range{5, 6}))}, "[2 1]")

	history, err := ReadTopicHistory(t.Context(), f, "shop")
	f.must(err)
	f.want("history", []bool{history(0, 4, "bills"), history(0, 5, "bills"), history(0, 5, "orders"), history(1, 5, "orders")}, "[true false true false]")

	f.want("debtor", f.shard().Debtor("bills", Range{3, 3}), "shop")
	f.discard(3)
	f.want("debtor after a discard", f.shard().Debtor("bills", Range{3, 3}), "")
	f.row.Floor = 3
	f.heartbeat("shop", subscriberOf("orders"))
	f.want("former, after retention", f.cursor("shop").Former(), "4")
	f.want("subscribed, after retention", f.cursor("shop").Subscriptions()[0].Numbers, "4-")
}

func TestAReplayedTopicIsFormerOnlyWhenTheRouteLosesIt(t *testing.T) {
	f := newTopicFixture(t)
	_, _, err := Replay(t.Context(), f, 0, "shop", f.selectAll(2))
	f.must(err)
	f.want("before", f.cursor("shop").Former(), "")
	f.deploy("shop", subscriberOf("orders"))
	f.want("after", f.cursor("shop").Former(), "2")
}

func TestStartNowLeavesOlderMessagesOutOnPurpose(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders")
	f.send("earlier", subscriberOf("orders"))
	f.remove("earlier")
	f.enqueue(2, "orders")
	f.startNow("shop", subscriberOf("orders"))
	f.enqueue(2, "orders")
	f.want("on the route", f.cursor("shop").States("orders"), "pending 5-6")
	f.want("on the shard", f.shard().States("orders"), "sent 1-2, start now 3-4")
	f.want("deletable", f.shard().Deletable("orders", 0), "1-")
	f.want("another topic", f.shard().Deletable("bills", 0), "")
}

// A relay without the record writes only Topics and TopicsFrom.
func TestAnOlderRelayIsTrustedOnlyAsFarAsTheRecordGoes(t *testing.T) {
	for name, c := range map[string]struct {
		topics        []string
		topicsFrom    int64
		orders, bills string
	}{
		"same topics":            {[]string{"orders", "bills"}, 0, "sent 1-6", "sent 1-6"},
		"fewer topics":           {[]string{"orders"}, 0, "sent 1-6", "sent 1-2, skipped 3-6"},
		"other topics, and back": {[]string{"orders", "bills"}, 4, "sent 1-2 5-6, unknown 3-4", "sent 1-2 5-6, unknown 3-4"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newShardFixture(t)
			f.enqueue(6, "orders")
			f.send("shop", subscriberOf("orders", "bills"))
			stored := f.columns("shop")
			stored.Topics, stored.TopicsFrom, stored.CoveredTo = c.topics, c.topicsFrom, 2
			f.want("orders", f.cursor("shop").States("orders"), c.orders)
			f.want("bills", f.cursor("shop").States("bills"), c.bills)
			f.update("shop", func(*Cursor, int64) {})
			f.want("orders, when the record is written again", f.cursor("shop").States("orders"), c.orders)
		})
	}
}

func TestTheTopicsOfAnOlderRelayGetASubscription(t *testing.T) {
	f := newShardFixture(t)
	f.cursors = []*Cursor{{Route: "shop", Topics: []string{"orders"}}, {Route: "new"}}
	f.acquire("new", subscriberOf("bills"))
	f.want("without topics", f.subscriptionsText("new"), "[bills] []")
	f.acquire("shop", subscriberOf("bills"))
	f.want("without a record", f.subscriptionsText("shop"), "[bills] [bills] 50s, [orders] [] 50s")
	f.columns("shop").Topics = []string{"offers"}
	f.acquire("shop", subscriberOf("bills"))
	f.want("after its lease", f.subscriptionsText("shop"), "[bills] [bills] 50s, [offers] [] 50s, [orders] [] 50s")
}

func TestNumbersThatARepairReopensAreReadWithThePresentTopics(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "bills")
	f.startNow("shop", subscriberOf("bills"))
	f.enqueue(2, "bills")
	f.readAll("shop")
	f.columns("shop").TopicsFrom = 4 // unknown
	f.enqueue(2, "bills")
	f.readAll("shop")
	f.deploy("shop", subscriberOf("orders"))
	f.want("before", f.shard().Deletable("bills", 0), "1-6")
	f.readAll("shop", 2, 4, 6)
	f.want("bills", f.shard().Deletable("bills", 0), "1 3 5")
	f.update("shop", func(*Cursor, int64) {})
	f.readAll("shop")
	f.want("orders", f.cursor("shop").States("orders"), "sent 2 4 6, skipped 1 3 5")
}

func TestThePlaceholderOfAnUnservedRouteIsNoSubscription(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "orders")
	f.cursors = []*Cursor{{Route: "shop", Topics: []string{"**"}, Unserved: true, Started: 1, Pos: 1}}
	f.want("deletable", f.shard().Deletable("bills", 0), "2-")
	f.acquire("shop", subscriberOf("orders"))
	f.want("subscriptions", f.subscriptionsText("shop"), "[orders] []")
}

func TestALeaseWithoutARequestEndsSubscriptionsAndDeletePrinted(t *testing.T) {
	for to, debug := range map[string]string{Stdout: "true", "kafka:": "false"} {
		f := newShardFixture(t)
		f.acquire("console", printerOf(true, "logs"))
		c := f.columns("console")
		c.To = to
		changed, err := c.Acquire(nil, []string{"traces"})
		f.must(err)
		f.want(to, []any{changed, c.Topics, c.Wanted(), c.record.DeletePrinted}, "[true [traces] [traces] []]")
		f.want(to+" only prints", c.record.Debug, debug)
	}
}

func TestALeaseStoresTheSettingsOfItsRelayOnlyIfTheyAreNew(t *testing.T) {
	f := newShardFixture(t)
	s := subscriberOf("orders")
	f.acquire("shop", s)
	c := *f.columns("shop")
	c.Stored = strings.ReplaceAll(c.Stored, ",", ", ") // as a database may return it
	changed, err := c.Acquire(&Request{Subscriber: s}, nil)
	f.want("the same settings", []any{changed, err}, "[false <nil>]")

	s.Lease, s.Retention = time.Second, time.Hour
	f.acquire("shop", s)
	f.want("new settings", []any{f.cursor("shop").Retention(), f.cursor("shop").Subscriptions()[0].Lease}, "[1h0m0s 1000000]")
}

func TestGrantTellsARequestItsTopics(t *testing.T) {
	(*Request)(nil).Grant([]string{"orders"})
	var r Request
	r.Grant([]string{"orders"})
	if !slices.Equal(r.Reads, []string{"orders"}) {
		t.Errorf("the lease reads %q", r.Reads)
	}
}

func TestSettledTo(t *testing.T) {
	for want, unsettled := range map[int64]numset.Set{
		10: {},
		2:  numset.Of(numset.Range{First: 3, Last: 4}, numset.Range{First: 7, Last: 7}),
	} {
		if got := SettledTo(10, unsettled); got != want {
			t.Errorf("with %v unsettled: got %d, want %d", unsettled.Ranges(), got, want)
		}
	}
}
