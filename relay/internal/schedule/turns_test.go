package schedule

import (
	"fmt"
	"strings"
	"testing"
)

type testTurns = Turns[int, string]

func fillFlow(q *Queue[int, string], f Flow, name string, n int) {
	for range n {
		q.Push(f, name)
	}
}

// serve makes n calls, one after the other, and returns their messages.
func serve(t *testTurns, n int) string {
	var order strings.Builder
	for range n {
		l := t.Next(func(*Line[int, string]) bool { return true })
		order.WriteString(l.Take(0))
		t.CallBegan(l.Flow(), 1)
		t.CallEnded(l.Flow())
	}
	return order.String()
}

func TestMoreShardsGiveNoMoreTurns(t *testing.T) {
	var turns testTurns
	first, second := turns.NewQueue(0), turns.NewQueue(1)
	fillFlow(first, Flow{Tenant: "a"}, "a", 3)
	fillFlow(second, Flow{Tenant: "a"}, "A", 3)
	fillFlow(first, Flow{Tenant: "b"}, "b", 3)
	if got := serve(&turns, 9); got != "abAbabAaA" {
		t.Error(got)
	}
}

func TestReplaysGetATenthWhileOthersWait(t *testing.T) {
	var turns testTurns
	q := turns.NewQueue(0)
	fillFlow(q, Flow{Class: Replay}, "r", 5)
	fillFlow(q, Flow{}, ".", 12)
	if got := serve(&turns, 17); got != "r.........r...rrr" {
		t.Error(got)
	}
}

func TestIdleTenantsLeaveNoState(t *testing.T) {
	var turns testTurns
	q, leaving := turns.NewQueue(0), turns.NewQueue(1)
	for i := range 100_000 {
		q.Push(Flow{Tenant: fmt.Sprint(i)}, "")
		serve(&turns, 1)
	}
	leaving.Push(Flow{}, "")
	leaving.Withdraw()
	if n := len(turns.flows) + turns.order.Len() + turns.Len(Live) + len(q.lines); n > 0 {
		t.Errorf("%d entries are left", n)
	}
}

func TestFairShare(t *testing.T) {
	for want, demands := range map[int][]int{10: {1, 2}, 7: {50, 1, 2}, 4: {50, 2, 60}} {
		if got := FairShare(demands, 10); got != want {
			t.Errorf("%v: %d, want %d", demands, got, want)
		}
	}
}
