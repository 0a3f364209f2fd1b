package coverage

import (
	"fmt"
	"testing"
)

// findUnrouted returns the ranges of the groups that FindUnrouted reports.
func (f *shardFixture) findUnrouted(limit, lookBack int) (numbers Set, complete bool) {
	f.t.Helper()
	complete, err := f.shard().FindUnrouted(f.t.Context(), f, limit, lookBack, func(g Group) {
		if numbers.Overlaps(g.Range) {
			f.t.Errorf("%+v is reported twice", g)
		}
		numbers = numbers.Union(Set{g.Range})
	})
	f.must(err)
	return numbers, complete
}

func (f *shardFixture) wantUnrouted(what string, limit, lookBack int, numbers, complete string) {
	f.t.Helper()
	got, gotComplete := f.findUnrouted(limit, lookBack)
	f.want(what, got, numbers)
	f.want(what+", complete", gotComplete, complete)
}

func (f *shardFixture) survey() (more bool) {
	f.t.Helper()
	f.writes, f.rowsRead = nil, 0
	more, err := Survey(f.t.Context(), f, 0)
	f.must(err)
	return more
}

// surveyFixture has the route "shop", and the unrouted messages 4-5 and 9-10 among 12.
func surveyFixture(t *testing.T) *shardFixture {
	f := newShardFixture(t)
	f.enqueue(2, "orders", "orders", "orders", "bills", "bills")
	f.enqueue(2, "orders")
	f.send("shop", subscriberOf("orders"))
	return f
}

func TestASurveyLetsStatusFindOldUnroutedMessages(t *testing.T) {
	f := surveyFixture(t)
	f.wantUnrouted("before", 100, 3, "10", "false")
	f.want("more", f.survey(), "false")
	f.want("rows that the survey has read", f.rowsRead, "12")
	f.rowsRead = 0
	f.wantUnrouted("after", 100, 3, "4-10", "true")
	f.want("rows that status has read", f.rowsRead, "7")
}

func TestFindUnroutedStopsAtItsLimit(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(5, "bills")
	f.send("shop", subscriberOf("orders"))
	f.survey()
	f.wantUnrouted("below", 3, 0, "1-3", "false")
	f.wantUnrouted("at", 5, 0, "1-5", "true")
	f.wantUnrouted("beside the newest", 3, 2, "1-5", "true")
	f.enqueue(2, "bills")
	f.wantUnrouted("with messages after the survey", 100, 1, "1-5 7", "false")
}

func TestExpiredAndResolvedMessagesAreNotReported(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(5, "bills")
	f.enqueue(2, "offers")
	f.send("shop", subscriberOf("orders"))
	f.expired = Set{{2, 2}, {6, 7}}
	f.discard(4)
	f.wantUnrouted("unrouted", 100, 100, "1 3 5", "true")
}

func TestASurveyWritesOnlyWhatIsNew(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "bills")
	f.acquire("shop", subscriberOf("orders"))
	for _, step := range []struct {
		name   string
		do     func()
		writes string
		index  string
	}{
		{"before the route has read", func() {}, "[]", ""},
		{"afterwards", func() { f.readAll("shop") }, "[LockShard SaveShard]", "1-3"},
		{"again", func() {}, "[]", "1-3"},
		{"with unread messages", func() { f.enqueue(2, "orders") }, "[]", "1-3"},
		{"with a gap", func() { f.readAll("shop", 4) }, "[LockShard SaveShard]", "1-4"},
		{"when the gap is closed", func() { f.readAll("shop") }, "[LockShard SaveShard]", "1-3"},
		{"after a discard", func() { f.discard(1, 2, 3) }, "[LockShard SaveShard]", ""},
		{"when nothing is left", func() {}, "[]", ""},
	} {
		step.do()
		f.want(step.name+", more", f.survey(), "false")
		f.want(step.name, f.writes, step.writes)
		f.want(step.name+", index", f.shard().record.Survey.Suspects, step.index)
	}
}

func TestASurveyEndsWithTheRoutesThatItWasMadeFor(t *testing.T) {
	for name, change := range map[string]func(f *shardFixture){
		"other topics":             func(f *shardFixture) { f.deploy("shop", subscriberOf("offers")) },
		"another route":            func(f *shardFixture) { f.acquire("audit", subscriberOf("offers")) },
		"the end of DeletePrinted": func(f *shardFixture) { f.acquire("console", printerOf(false, "logs")) },
		"a lower tail":             func(f *shardFixture) { f.row.Tail-- },
		"a route's removal":        func(f *shardFixture) { f.retire("console") },
	} {
		t.Run(name, func(t *testing.T) {
			f := surveyFixture(t)
			f.send("console", printerOf(true, "logs"))
			f.survey()
			f.wantUnrouted("before", 100, 0, "4-10", "true")
			change(f)
			f.wantUnrouted("after", 100, 0, "4-10", "false")
		})
	}
}

func TestASurveyIsDroppedIfTheShardChangesMeanwhile(t *testing.T) {
	for name, change := range map[string]func(f *shardFixture){
		"a discard":    func(f *shardFixture) { f.discard(4) },
		"a lower tail": func(f *shardFixture) { f.row.Tail-- },
	} {
		f := surveyFixture(t)
		f.beforeWrite = func() { change(f) }
		f.survey()
		f.want(name, f.shard().record.Survey.To, "0")
	}
}

func TestALongSurveyGoesOnWhereItHasStopped(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(10*surveyPage, "orders")
	f.enqueue(1, "bills")
	f.send("shop", subscriberOf("orders"))
	f.want("more", f.survey(), "true")
	f.wantUnrouted("after the first part", 100, 0, "", "false")
	f.want("more", f.survey(), "false")
	f.want("rows of the second part", f.rowsRead, "1")
	f.wantUnrouted("after the second", 100, 0, "100001", "true")
}

func TestASurveyClearsManySuspectsPageByPage(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(surveyPage+1, "bills")
	f.send("shop", subscriberOf("orders"))
	f.survey()
	f.enqueue(1, "orders")
	f.readAll("shop")
	f.want("more, while the suspects are unrouted", f.survey(), "false")
	f.expired = Between(0, surveyPage)
	f.want("more, when a page of them has expired", f.survey(), "true")
	f.want("the index", f.shard().record.Survey.Suspects, "10001")
}

func TestAMessageThatARouteMayStillPassOverIsASuspect(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "bills")
	f.send("audit", subscriberOf("**"))
	f.acquire("shop", subscriberOf("orders"))
	f.enqueue(2, "bills")
	f.readAll("audit")
	f.columns("shop").Held = true
	f.row.Tail = 3
	f.heartbeat("shop", subscriberOf("bills"))
	f.row.Tail = 5
	f.survey()
	f.want("the index", f.shard().record.Survey.Suspects, "4-5")
	f.readAll("shop")
	f.wantUnrouted("after the lease has passed them over", 100, 0, "4-5", "true")
}

func TestHasUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		topics []string // of the messages before TopicsFrom
		times  int
		floor  int64
		want   string
	}{
		"one of the route's topic":    {topics: []string{"orders", "bills"}, times: 1, want: "true"},
		"only other topics":           {topics: []string{"bills"}, times: 2, want: "false"},
		"deleted":                     {topics: []string{"orders"}, times: 2, floor: 2, want: "false"},
		"too many to look at, so yes": {topics: []string{"bills"}, times: 1001, want: "true"},
	} {
		f := newShardFixture(t)
		f.enqueue(c.times, c.topics...)
		f.row.Floor = c.floor
		f.cursors = []*Cursor{{Route: "shop", Topics: []string{"orders"}, TopicsFrom: f.row.Tail, Pos: f.row.Tail}}
		f.heartbeat("shop", subscriberOf("bills")) // it has not read them, so they are skipped
		found, err := f.shard().HasUnknown(t.Context(), f, f.cursor("shop"))
		f.must(err)
		f.want(name, found, c.want)
	}
}

func TestNothingIsReadWhereNoMessageCanBeUnrouted(t *testing.T) {
	for name, change := range map[string]func(f *shardFixture){
		"a route takes every topic": func(f *shardFixture) { f.send("audit", subscriberOf("**")) },
		"all are deleted":           func(f *shardFixture) { f.row.Floor = f.row.Tail },
	} {
		f := surveyFixture(t)
		f.survey()
		change(f)
		s := f.shard()
		f.calls = 0
		complete, err := s.FindUnrouted(t.Context(), f, 100, 3, func(Group) {})
		f.want(name, []any{f.calls, complete, err}, "[0 true <nil>]")
	}
}

func TestASurveyPassesNumbersWithoutAMessage(t *testing.T) {
	f := surveyFixture(t)
	f.row.Tail += 3
	f.readAll("shop")
	f.survey()
	f.wantUnrouted("unrouted", 100, 0, "4-10", "true")
}

func TestScatteredUnroutedMessagesTakeFewStatementsAndRanges(t *testing.T) {
	f := newShardFixture(t)
	var unsent []int64
	for i := range 4 * maxRanges {
		f.enqueue(1, "orders", fmt.Sprint("topic", i))
		unsent = append(unsent, f.row.Tail)
	}
	f.send("audit", subscriberOf("**"))
	f.remove("audit", unsent...)
	f.send("shop", subscriberOf("orders"))
	f.calls = 0
	f.survey()
	if ranges := len(f.shard().record.Survey.Suspects); f.calls > 2*maxRanges || ranges > maxRanges {
		t.Errorf("%d statements make an index of %d ranges", f.calls, ranges)
	}

	f.acquire("other", subscriberOf("offers"))
	found, complete := f.findUnrouted(1000, 0)
	f.want("an outdated index that has all candidates", []any{len(found), complete}, fmt.Sprint([]any{len(unsent), true}))

	s := f.shard()
	s.handled = s.handled.without(Set{{3, 3}})
	s.record.Survey.Suspects = Between(0, End).Minus(Set{{3, 3}})
	complete, err := s.FindUnrouted(t.Context(), f, 1000, 0, func(Group) {})
	f.want("a candidate between two suspects is read with them", []any{complete, err}, "[true <nil>]")
}

func TestADiscardedDebtIsNoSuspect(t *testing.T) {
	f := newShardFixture(t)
	f.enqueue(3, "bills")
	f.dropBills()
	f.discard(1, 2)
	f.survey()
	f.want("the index", f.shard().record.Survey.Suspects, "3")
}

// Relays of different versions would otherwise keep replacing each other's survey.
func TestTheBasisOfASurveyIsAStoredFormat(t *testing.T) {
	f := newShardFixture(t)
	f.acquire("console", printerOf(true, "logs"))
	f.want("a route that prints", f.shard().basis(), "9f20c4c14282ba3a")
	f.acquire("shop", subscriberOf("orders"))
	f.want("beside one that sends", f.shard().basis(), "ea017d1a1ab07f58")
}
