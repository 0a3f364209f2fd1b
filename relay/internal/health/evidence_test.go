package health

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Each word of a story is one event:
//
//	?  an ambiguous answer      t  a time-out      !  the destination says that it is unavailable
//	u  not prepared             +  another message gets through
//	<  another message gets through, in a call that began before all refusals
//	f  another message gets through that was refused once
//	=  another message gets through, in the last call that began before the last refusal
//	p  the message gets through, and the story goes on with another one
//	i  the story is about a message that an earlier single run has parked
//	3s time passes
//
// These letters may follow a refusal: b (other messages wait), h (one got through during the
// call), d (the destination already counts as down), c (the call had other messages),
// x (it is a 401 or 403).
func TestEvidence(t *testing.T) {
	for _, c := range []struct{ name, story, want string }{
		{"one refusal says nothing", "?", "again"},
		{"nothing else is there", "? ? 1s ?d 2s ?d 1h ?d", "again down down down+1s down+1s"},
		{"other messages will show it", "?b ?b 1s ?b", "again 1s 1s"},
		{"a time-out while nothing gets through", "t 15s td 1m td", "down down down+1s"},
		{"the destination freezes halfway", "< th 15s < t", "again down"},
		{"three strikes, then one", "? + 1s ? + 1s ? + 2s ? + 1s ?", "again 1s 2s attempt attempt"},
		{"time-outs count the same", "th + 15s th + 15s th + 15s th", "again 1s 2s attempt"},
		{"each strike needs a new success", "? + 1s ? 1s ? 1s ? 1s ? 1s ? 1s ? 1s ?", "again 1s 2s 4s 8s 16s 30s 30s"},
		{"an outage after an attempt", "? + 1s ? + 1s ? + 1s ? 1s ? 1h ?", "again 1s 2s attempt 1s 2s"},
		{"strikes are spaced", "? + ? + ? + ? + ?", "again 1s 2s 4s 8s"},
		{"a neighbour may be the cause", "?c + 1s ?c + 1s ?c + 1s ?c", "again 1s 2s 4s"},
		{"a flaky destination needs more", "f ?" + strings.Repeat(" + 1s ?", 10), "again 1s 2s 4s 8s 16s attempt 1s 2s 4s attempt"},
		{"flakiness is forgotten", "f 1h ? + 1s ? + 1s ? + 1s ?", "again 1s 2s attempt"},
		{"unavailable spends nothing", "! + 1s ! + 1m ! + 1s ! + 1s !", "down down down+1s down+2s down+4s"},
		{"not prepared spends nothing", "u + 1s u + 1s u + 1s u 1s u", "1s 2s 4s 8s 16s"},
		{"a call from before the refusal allows no strike", "? = 1s ?", "again down"},
		{"a message that was parked is parked again at once", "?b ?b !", "again 1s down+1s"},
		{"a refused message that gets through shows flakiness", "? p ?" + strings.Repeat(" + 1s ?", 3), "again again 1s 2s 4s"},
		{"not after the destination was unavailable", "! p ?" + strings.Repeat(" + 1s ?", 3), "down again 1s 2s attempt"},
		{"flakiness is remembered anew", "f 40m f 40m ?" + strings.Repeat(" + 1s ?", 3), "again 1s 2s 4s"},
		{"denied spends nothing at first", "?x" + strings.Repeat(" + 1s ?x", 3), "again 1s 2s 4s"},
		{"denied for a day", "?x + 24h ?x + 1s ?x + 1s ?x", "again 1s 2s attempt"},
		{"inherited: one strike, once", "i + ? 1s ? 1s ?", "later attempt 1s"},
		{"inherited: the strike is spaced", "i + ? ? 1s ?", "later later attempt"},
		{"inherited: it waits for a success", "i ?b 1s ?b + 1s ?", "later later attempt"},
		{"inherited: no other message is left", "i ? 1s ?", "later down"},
		{"inherited: denied gets no strike", "i + ?x 1s ?x", "again down"},
	} {
		var e evidence
		var s Suspect
		var got []string
		now, calls := time.Now(), uint64(1)
		for word := range strings.FieldsSeq(c.story) {
			calls++
			if d, err := time.ParseDuration(word); err == nil {
				now = now.Add(d)
				continue
			}
			switch word {
			case "+":
				e.accepted(nil, calls, now)
			case "<":
				e.accepted(nil, 1, now)
			case "=":
				e.accepted(nil, s.calls, now)
			case "p":
				e.accepted(&s, calls, now)
				s = Suspect{}
			case "i":
				s = *Inherit(now, true)
			case "f":
				e.accepted(&Suspect{ambiguous: true}, calls, now)
			default:
				has := func(letter string) bool { return strings.Contains(word[1:], letter) }
				got = append(got, describeDecision(e.refused(&s, Refusal{
					Cause: map[byte]Cause{'?': CauseAmbiguous, 't': CauseTimeout, '!': CauseDestination, 'u': CauseUnprepared}[word[0]],
					At:    now, Calls: calls, Alone: !has("c"), OthersAnswered: has("h"), OthersWaiting: has("b"), Down: has("d"), Denied: has("x"),
				})))
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func describeDecision(r Decision) string {
	switch {
	case r.Step == StepAttempt:
		return "attempt"
	case r.Step == StepLater:
		return "later"
	case r.Step == StepPark && r.Down:
		return fmt.Sprint("down+", r.Wait)
	case r.Step == StepPark:
		return r.Wait.String()
	case r.Down:
		return "down"
	}
	return "again"
}

func TestManyRefusalsInARowMeanAnOutage(t *testing.T) {
	var e evidence
	for range 2 {
		for i := 1; i <= downAfter; i++ {
			if r := e.refused(&Suspect{}, Refusal{Cause: CauseAmbiguous, At: time.Now(), OthersWaiting: true}); r.Down != (i == downAfter) {
				t.Errorf("refusal %d: %+v", i, r)
			}
		}
		e.answered()
	}
}

func TestOnlyFirstAmbiguousRefusalsCountInARow(t *testing.T) {
	var e evidence
	var s Suspect
	now := time.Now()
	e.refused(&s, Refusal{Cause: CauseAmbiguous, At: now})
	e.refused(&s, Refusal{Cause: CauseAmbiguous, At: now})
	e.refused(&Suspect{}, Refusal{Cause: CauseAmbiguous, At: now, Demoted: true})
	e.refused(&Suspect{}, Refusal{Cause: CauseUnprepared, At: now})
	if e.refusedInARow != 1 {
		t.Errorf("%d refusals count, want 1", e.refusedInARow)
	}
}

func TestSuspectRemembersItsRefusals(t *testing.T) {
	type history struct{ parked, unprepared bool }
	answered := Refusal{Cause: CauseDestination}
	unsent := Refusal{Cause: CauseDestination, Unsent: true}
	notPrepared := Refusal{Cause: CauseUnprepared, Unsent: true}
	for _, c := range []struct {
		name     string
		refusals []Refusal
		want     history
	}{
		{"no suspect", nil, history{}},
		{"no connection", []Refusal{unsent}, history{}},
		{"not prepared", []Refusal{notPrepared}, history{parked: true, unprepared: true}},
		{"prepared the second time", []Refusal{notPrepared, answered}, history{parked: true}},
	} {
		var e evidence
		var s *Suspect
		for _, f := range c.refusals {
			s, f.At = cmp.Or(s, &Suspect{}), time.Unix(1, 0)
			e.refused(s, f)
		}
		if got := (history{s.WasParked(), s.WasUnprepared()}); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestSuspectWaitDoesNotOverflow(t *testing.T) {
	s := Suspect{othersAccepted: true}
	for i := range 100 {
		if wait := s.park(); wait < suspectWait || wait > suspectWaitMax {
			t.Fatalf("wait %d is %v", i, wait)
		}
	}
}
