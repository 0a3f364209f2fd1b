package coverage

import (
	"errors"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/storage/numset"
)

// retire begins the removal of a route, of which the given messages are parked without an outcome.
func (f *shardFixture) retire(route string, unsent ...int64) {
	f.t.Helper()
	var parked numset.Set
	for _, seq := range unsent {
		parked.Add(seq, seq)
	}
	f.must(Retire(f.t.Context(), f, route, func(int) (numset.Set, error) { return parked, nil }))
}

func (f *shardFixture) remove(route string, unsent ...int64) {
	f.retire(route, unsent...)
	f.cursors = slices.DeleteFunc(f.cursors, func(c *Cursor) bool { return c.Route == route })
}

// newTopicFixture has the route "shop", which took "bills" only after the messages 1 to 8. Those with
// even numbers are bills.
func newTopicFixture(t *testing.T) *shardFixture {
	f := newShardFixture(t)
	f.enqueue(4, "orders", "bills")
	f.send("shop", subscriberOf("orders"))
	f.deploy("shop", subscriberOf("orders", "bills"))
	return f
}

func TestReplayRecordsWhatTheRouteSendsForTheFirstTime(t *testing.T) {
	f := newTopicFixture(t)
	f.enqueue(1, "bills", "offers", "bills")
	f.readAll("shop", 11)
	f.writes = nil
	again, first, err := Replay(t.Context(), f, 0, "shop", f.selectAll(1, 3))
	f.must(err)
	f.want("only sent ones", []any{again, first, f.writes}, "[[1 3] [] []]")

	again, first, err = Replay(t.Context(), f, 0, "shop", f.selectAll(11, 10, 9, 8, 4, 2, 1))
	f.must(err)
	f.want("all kinds", []any{again, first}, "[[1 9] [2 4 8]]")
	f.want("states", f.cursor("shop").States("bills"), "pending 11, sent 2-4 8-10, skipped 1 5-7")

	again, first, err = Replay(t.Context(), f, 0, "other", f.selectAll(1))
	f.want("a route without a cursor", []any{again, first, err}, "[[] [] <nil>]")
}

func TestReplayLeavesOutATopicThatTheRouteHasLost(t *testing.T) {
	f := newTopicFixture(t)
	f.deploy("shop", subscriberOf("bills"))
	again, first, err := Replay(t.Context(), f, 0, "shop", f.selectAll(1))
	f.want("replayed", []any{again, first, err}, "[[] [] <nil>]")
}

func TestReplayCoversNoNumberAtWhichAMessageMayStillAppear(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(2, "bills", "orders")
	f.acquire("shop", subscriberOf("orders"))
	f.readAll("shop", 2)
	f.columns("shop").Held = true
	f.heartbeat("shop", subscriberOf("bills"))
	_, _, err := Replay(t.Context(), f, 0, "shop", f.selectAll(1, 3))
	f.must(err)
	f.readAll("shop")
	f.want("states", f.cursor("shop").States("bills"), "sent 1 3, skipped 2 4")
}

func TestResultsAreSortedWhateverTheirTopics(t *testing.T) {
	topics := []string{"a", "b", "c"}
	const all = "[1 2 3 4 5 6]"
	fixture := func(taken ...string) (*shardFixture, Selection) {
		f := newShardFixture(t)
		f.enqueue(2, topics...)
		f.acquire("shop", subscriberOf(taken...))
		return f, f.selectAll(1, 2, 3, 4, 5, 6)
	}
	f, selected := fixture("**")
	pending, _, err := DiscardPending(t.Context(), f, 0, "shop", selected)
	f.must(err)
	f.want("pending", pending, all)
	f.readAll("shop")
	again, _, err := Replay(t.Context(), f, 0, "shop", selected)
	f.must(err)
	f.want("again", again, all)

	f, selected = fixture("other")
	f.readAll("shop")
	f.want("discarded", f.discard(1, 2, 3, 4, 5, 6), all)
	f.deploy("shop", subscriberOf("**"))
	_, first, err := Replay(t.Context(), f, 0, "shop", selected)
	f.must(err)
	f.want("first", first, all)
}

func TestADiscardCoversNoNumberAtWhichAMessageMayStillAppear(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(4, "bills", "orders")
	f.acquire("shop", subscriberOf("orders"))
	f.readAll("shop", 4)
	f.enqueue(1, "bills")
	f.want("discarded", f.discard(1, 3, 5, 7, 9), "[1 3 5 7 9]")
	f.want("numbers", f.shard().Discarded(), "1-3 5-7 9")

	f.writes = nil
	f.want("nothing", []any{f.discard(), f.writes}, "[[] []]")
	f.row.Floor = 5
	f.want("again", f.discard(7), "[]")
	f.want("numbers after retention", f.shard().Discarded(), "6-7 9")
}

func TestDiscardPendingSettlesOnlyTheSelectedMessages(t *testing.T) {
	for name, c := range map[string]struct {
		route    string
		selected []int64
		want     string // pending, position and unsettled
		writes   string
	}{
		"unsettled":                {"shop", []int64{1, 3}, "[[3] 4 [{2 2}]]", "[]"},
		"unread":                   {"shop", []int64{7}, "[[7] 7 [{2 3} {5 6}]]", "[]"},
		"sent":                     {"shop", []int64{1, 4}, "[[] 0 []]", "[]"},
		"of a topic no lease has":  {"shop", []int64{6}, "[[6] 6 [{2 3} {5 5}]]", "[SaveCursor]"},
		"of a topic nobody takes":  {"shop", []int64{8}, "[[] 0 []]", "[]"},
		"none":                     {"shop", nil, "[[] 0 []]", "[]"},
		"a route without a cursor": {"other", []int64{3}, "[[] 0 []]", "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newShardFixture(t)
			f.enqueue(4, "orders")
			f.acquire("shop", subscriberOf("orders"))
			f.readAll("shop", 2, 3)
			f.columns("shop").Held = true
			f.heartbeat("shop", subscriberOf("bills"))
			f.enqueue(1, "orders", "bills", "orders", "offers")
			f.writes = nil
			pending, p, err := DiscardPending(t.Context(), f, 0, c.route, f.selectAll(c.selected...))
			f.must(err)
			f.want("result", []any{pending, p.Pos, p.Unsettled.Ranges()}, c.want)
			f.want("writes", f.writes, c.writes)

			stored := f.columns("shop")
			stored.Pos, stored.Unsettled = p.Pos, SetOf(p.Unsettled)
			for _, seq := range pending {
				if state := f.cursor("shop").States(f.topics[seq-1]).At(seq); state != Sent {
					t.Errorf("message %d has the state %d, so it needs more than its parked row", seq, state)
				}
			}
		})
	}
}

func TestARemovedRouteLeavesOnlyItsOutcomes(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "orders")
	f.cursors = []*Cursor{{Route: "shop", Topics: []string{"orders"}, TopicsFrom: 3, Pos: 3}} // unknown
	f.enqueue(3, "orders")
	f.send("shop", subscriberOf("orders"))
	f.deploy("shop", subscriberOf("orders", "bills"))
	f.enqueue(4, "orders")
	f.readAll("shop", 10)
	f.retire("shop", 2, 5, 8)
	f.want("while the cursor exists", f.shard().Deletable("orders", 0), "1 3-4 6-7 9-")
	f.remove("shop")
	f.want("deletable", f.shard().Deletable("orders", 0), "1 3-4 6-7 9")
	f.want("states", f.shard().States("orders"), "sent 1 3-4 6-7 9, unrouted 2 5 8 10")

	f.send("console", printerOf(false, "**"))
	f.want("beside a route that prints", f.shard().Deletable("orders", 0), "1 3-4 6-7 9")
	f.row.Floor = 4
	f.remove("console")
	f.want("after retention", f.shard().Deletable("orders", 0), "6-7 9")
	f.want("what was printed, after retention", f.shard().record.RemovedDebug.numbers(), "5-10")
}

func TestWhatARemovedRouteHasPrinted(t *testing.T) {
	for name, c := range map[string]struct {
		deletePrinted, beside bool
		alone, later          string // what is deletable after the removal, and when a route that sends is added
	}{
		"alone":                              {alone: "1-3"},
		"alone, with DeletePrinted":          {deletePrinted: true, alone: "1-3"},
		"beside a route":                     {beside: true},
		"beside a route, with DeletePrinted": {deletePrinted: true, beside: true, alone: "1-3", later: "1-3"},
	} {
		f := newShardFixture(t)
		f.enqueue(3, "logs")
		f.send("console", printerOf(c.deletePrinted, "logs"))
		if c.beside {
			f.send("shop", subscriberOf("orders"))
		}
		f.remove("console")
		f.want(name, f.shard().Deletable("logs", 0), c.alone)
		f.send("audit", subscriberOf("bills"))
		f.want(name+", later", f.shard().Deletable("logs", 0), c.later)
	}
}

// Each call of the store fails once. An error that got lost would let a transaction commit half a change.
func TestEachErrorOfTheStoreIsReturned(t *testing.T) {
	ctx := t.Context()
	for name, operation := range map[string]func(f *shardFixture) error{
		"Update": func(f *shardFixture) error {
			return Update(ctx, f, 0, []string{"shop"}, func(c *Cursor, tail int64) { c.Subscribe(subscriberOf("offers"), tail) })
		},
		"Update of a held cursor": func(f *shardFixture) error {
			f.columns("shop").Held = true
			return Update(ctx, f, 0, []string{"shop"}, func(c *Cursor, tail int64) { c.Subscribe(subscriberOf("offers"), tail) })
		},
		"Replay": func(f *shardFixture) error {
			_, _, err := Replay(ctx, f, 0, "shop", f.selectAll(2))
			return err
		},
		"Discard": func(f *shardFixture) error {
			_, err := Discard(ctx, f, 0, f.selectAll(2))
			return err
		},
		"Retire": func(f *shardFixture) error {
			return Retire(ctx, f, "shop", func(int) (numset.Set, error) { return numset.Set{}, f.call() })
		},
		"Survey": func(f *shardFixture) error {
			_, err := Survey(ctx, f, 0)
			return err
		},
		"FindUnrouted": func(f *shardFixture) error {
			s, err := ReadShard(ctx, f, 0)
			if err == nil {
				_, err = s.FindUnrouted(ctx, f, 100, 4, func(Group) {})
			}
			return err
		},
		"ReadTopicHistory": func(f *shardFixture) error {
			_, err := ReadTopicHistory(ctx, f, "shop")
			return err
		},
	} {
		for call := 1; ; call++ {
			f := newTopicFixture(t)
			f.survey()
			f.enqueue(2, "bills")
			f.readAll("shop")
			f.calls, f.failingCall = 0, call
			err := operation(f)
			if f.calls < call {
				f.must(err)
				break
			}
			if !errors.Is(err, errFixture) || f.calls > call {
				t.Errorf("%s: call %d has failed, and %d calls end with the error %v", name, call, f.calls, err)
			}
		}
	}
}

func TestADamagedRecordIsAnError(t *testing.T) {
	f := newTopicFixture(t)
	f.row.Stored = "{"
	if _, err := ReadShard(t.Context(), f, 0); err == nil {
		t.Error("the shard's record is read")
	}
	f.row.Stored, f.columns("shop").Stored = "", "{"
	if _, err := ReadShard(t.Context(), f, 0); err == nil {
		t.Error("the cursor's record is read")
	}
	if _, err := f.columns("shop").Acquire(nil, nil); err == nil {
		t.Error("the lease is taken")
	}
}
