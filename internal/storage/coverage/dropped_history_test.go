package coverage

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/postrider/postrider/outbox"
)

// lostTopicFixture is a shard whose route "old" has lost the topic sms before it read messages 1 to 3.
type lostTopicFixture struct {
	*shardFixture
	rows map[string][]Parked // by route
}

func newLostTopicFixture(t *testing.T) *lostTopicFixture {
	f := &lostTopicFixture{newShardFixture(t), map[string][]Parked{}}
	f.acquire("old", subscriberOf("mail", "sms"))
	f.enqueue(3, "sms")
	f.deploy("old", subscriberOf("mail"))
	f.send("old", subscriberOf("mail"))
	return f
}

func (f *lostTopicFixture) Parked(_ context.Context, _ int, route string, in Range, each func(Parked)) error {
	for _, p := range f.rows[route] {
		if (Set{in}).Has(p.Seq) {
			each(p)
		}
	}
	return f.call()
}

func (f *lostTopicFixture) Failed(ctx context.Context, shard int, route string, _ int, each func(Parked)) error {
	return f.Parked(ctx, shard, route, Range{1, End}, each)
}

// dropped returns those of the messages 1 to 4 that some route has dropped.
func (f *lostTopicFixture) dropped() ([]int64, error) {
	return droppedAmong(f.t.Context(), f, 0, "sms", []int64{1, 2, 3, 4})
}

func TestWhichMessagesARouteHasDropped(t *testing.T) {
	parked := func(state outbox.State) func(*lostTopicFixture) {
		return func(f *lostTopicFixture) { f.rows["old"] = []Parked{{Seq: 2, State: state}} }
	}
	for name, test := range map[string]struct {
		then func(*lostTopicFixture)
		want string
	}{
		"those that it owes":     {func(*lostTopicFixture) {}, "[1 2 3]"},
		"a scheduled one":        {parked(outbox.StateScheduled), "[1 2 3]"},
		"not one that has ended": {parked(outbox.StateExpired), "[1 3]"},
		"none once the topic is back": {func(f *lostTopicFixture) {
			f.deploy("old", subscriberOf("mail", "sms"))
		}, "[]"},
		"not a discarded one": {func(f *lostTopicFixture) {
			_, err := Discard(t.Context(), f, 0, f.selectAll(2))
			f.must(err)
		}, "[1 3]"},
	} {
		f := newLostTopicFixture(t)
		f.enqueue(1, "sms") // it was never owed
		f.readAll("old")
		test.then(f)
		got, err := f.dropped()
		f.must(err)
		f.want(name, got, test.want)
	}
}

func TestDroppedMessagesAreNotGuessedWhenTheStoreFails(t *testing.T) {
	const calls = 3 // cursors, shard and parked rows
	for failing := 1; failing <= calls; failing++ {
		f := newLostTopicFixture(t)
		f.calls, f.failingCall = 0, failing
		if _, err := f.dropped(); !errors.Is(err, errFixture) {
			t.Errorf("call %d fails: %v", failing, err)
		}
	}
}

func TestEachDroppedMessageHasItsOwnFate(t *testing.T) {
	f := newLostTopicFixture(t)
	f.send("heir", subscriberOf("sms"))
	f.send("second heir", subscriberOf("sms"))
	retrying := []Parked{{Seq: 1, State: outbox.StateRetrying}, {Seq: 3, State: outbox.StateRetrying}}
	f.rows = map[string][]Parked{"old": {droppedRow(1), droppedRow(2), droppedRow(3)}, "heir": retrying, "second heir": retrying}

	s, got := f.shard(), map[Verdict]int{}
	_, err := s.EachDropped(t.Context(), f, s.Cursors[0], 10, func(v Verdict) { got[v]++ })
	f.must(err)
	want := map[Verdict]int{
		{Fate: Waiting, Route: "heir", DroppedBy: true}:       2,
		{Fate: SentElsewhere, Route: "heir", DroppedBy: true}: 1,
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestRouteHasLostTopicsIfItOwesOrHasReadThem(t *testing.T) {
	f := newLostTopicFixture(t)
	f.want("it owes them", f.cursor("old").LostTopics(), "true")

	f.send("narrowed", subscriberOf("mail", "sms"))
	f.want("it has them all", f.cursor("narrowed").LostTopics(), "false")

	_, err := f.columns("narrowed").Acquire(nil, []string{"mail"}) // without a subscription, nothing is owed
	f.must(err)
	f.want("it has read them", f.cursor("narrowed").LostTopics(), "true")
}

func TestHeirTakesTheTopicAndSendsIt(t *testing.T) {
	f := newLostTopicFixture(t)
	f.acquire("printer", printerOf(false, "sms"))
	f.cursors = append(f.cursors, &Cursor{Route: "adopted", Topics: []string{"**"}, Unserved: true})
	f.acquire("leaving", subscriberOf("sms"))
	f.heartbeat("leaving", subscriberOf("push"))
	f.want("no route will send it", f.shard().Heir("sms"), "")

	f.acquire("heir", subscriberOf("sms"))
	f.want("a route takes it", f.shard().Heir("sms"), "heir")
}
