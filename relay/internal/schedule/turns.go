package schedule

import "container/list"

// replayCost is how many other messages go first for each replayed one, if any wait.
const replayCost = 9

// Turns divides the calls to one destination among its flows. T is a message, and S is the shard that
// owns a Queue. The zero value is empty.
type Turns[S, T any] struct {
	flows      map[Flow]*flowState
	order      list.List    // of *flowState with waiting messages; the first was served longest ago
	waiting    [Classes]int // messages, by class
	replayDebt int          // how many other messages go before the next replayed one
}

// flowState exists while a flow has waiting messages or running calls.
type flowState struct {
	Flow
	lines   list.List     // of *Line, one for each shard
	turn    *list.Element // in Turns.order
	running int           // calls
}

// Len returns the number of waiting messages of a class.
func (t *Turns[S, T]) Len(c Class) int { return t.waiting[c] }

// Next returns the line that gets the next call, or nil. Among the allowed ones, it is that of the flow
// with the fewest running calls. So a flow with slow calls does not collect them all. Equal flows, and
// the shards of a flow, take turns.
func (t *Turns[S, T]) Next(allowed func(*Line[S, T]) bool) *Line[S, T] {
	var best, replay *Line[S, T]
	for e := t.order.Front(); e != nil; e = e.Next() {
		if best != nil && best.flow.running <= 0 {
			break // no flow has fewer running calls
		}
		f := e.Value.(*flowState)
		switch {
		case f.Class == Replay && t.replayDebt > 0:
			replay = firstOf(&f.lines, allowed)
		case best == nil || f.running < best.flow.running:
			if l := firstOf(&f.lines, allowed); l != nil {
				best = l
			}
		}
	}
	if best == nil {
		return replay
	}
	return best
}

// firstOf returns the first allowed line of a list, or nil.
func firstOf[S, T any](lines *list.List, allowed func(*Line[S, T]) bool) *Line[S, T] {
	for e := lines.Front(); e != nil; e = e.Next() {
		if l := e.Value.(*Line[S, T]); allowed(l) {
			return l
		}
	}
	return nil
}

// CallBegan records the start of a call with the given number of messages.
func (t *Turns[S, T]) CallBegan(f Flow, messages int) {
	t.state(f).running++
	switch {
	case f.Class != Replay:
		t.replayDebt = max(t.replayDebt-messages, 0)
	case t.waiting[Live]+t.waiting[Retry] > 0:
		t.replayDebt = replayCost * messages
	default:
		t.replayDebt = replayCost
	}
}

// CallEnded records the end of a call.
func (t *Turns[S, T]) CallEnded(f Flow) {
	s := t.flows[f]
	s.running--
	t.forgetIdle(s)
}

// state returns the state of a flow, and creates it if necessary.
func (t *Turns[S, T]) state(f Flow) *flowState {
	s := t.flows[f]
	if s == nil {
		if t.flows == nil {
			t.flows = map[Flow]*flowState{}
		}
		s = &flowState{Flow: f}
		t.flows[f] = s
	}
	return s
}

// forgetIdle drops a flow that has neither waiting messages nor running calls.
func (t *Turns[S, T]) forgetIdle(s *flowState) {
	if s.running == 0 && s.lines.Len() == 0 {
		delete(t.flows, s.Flow)
	}
}

// join adds a line to a flow, so that it takes turns and its messages count as waiting.
func (t *Turns[S, T]) join(l *Line[S, T], f Flow) {
	s := t.state(f)
	if s.lines.Len() == 0 {
		s.turn = t.order.PushBack(s)
	}
	l.flow = s
	l.inFlow = s.lines.PushBack(l)
	t.waiting[f.Class] += l.items.Len()
}

// leave removes a line from its flow, so that it gets no more turns and its messages no longer count as waiting.
func (t *Turns[S, T]) leave(l *Line[S, T]) {
	s := l.flow
	t.waiting[s.Class] -= l.items.Len()
	s.lines.Remove(l.inFlow)
	if s.lines.Len() == 0 {
		t.order.Remove(s.turn)
		t.forgetIdle(s)
	}
}
