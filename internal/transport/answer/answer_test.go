package answer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
)

var errAnswer = errors.New("no")

// classOf returns the class and the marks of an error.
func classOf(t *testing.T, err error) outbox.Error {
	t.Helper()
	e, ok := errors.AsType[*outbox.Error](err)
	if !ok || !errors.Is(err, errAnswer) {
		t.Fatalf("%v", err)
	}
	return outbox.Error{Class: e.Class, Timeout: e.Timeout, Unsent: e.Unsent, Alarm: e.Alarm, Fenced: e.Fenced}
}

func TestClassify(t *testing.T) {
	unavailable, refused := outbox.Error{Class: outbox.ClassUnavailable}, outbox.Error{Class: outbox.ClassUnavailable, Alarm: true}
	timedOut, permanent := outbox.Error{Class: outbox.ClassUnavailable, Timeout: true}, outbox.Error{Class: outbox.ClassPermanent}
	for m, c := range map[Meaning]struct{ fixed, derived outbox.Error }{
		Unavailable: {unavailable, unavailable},
		TimedOut:    {timedOut, timedOut},
		Refused:     {refused, refused},
		Missing:     {refused, permanent},
		Invalid:     {permanent, permanent},
		Rejected:    {outbox.Error{}, outbox.Error{}},
	} {
		for derived, want := range map[bool]outbox.Error{false: c.fixed, true: c.derived} {
			if got := classOf(t, m.Classify(errAnswer, derived)); got != want {
				t.Errorf("meaning %d, derived %t: %+v, want %+v", m, derived, got, want)
			}
		}
	}
}

// An answer that does not come before the deadline is a time-out. After a cancellation it says
// nothing.
func TestContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if !Await(ctx, func() { time.Sleep(time.Second) }) {
			t.Error("an answer in time was not awaited")
		}
		late := make(chan struct{})
		if Await(ctx, func() { <-late }) {
			t.Error("the wait was longer than the context")
		}
		close(late)
		if got := classOf(t, ClassifyContextEnd(ctx, errAnswer)); got != (outbox.Error{Class: outbox.ClassUnavailable, Timeout: true}) {
			t.Errorf("after the deadline: %+v", got)
		}
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if got := classOf(t, ClassifyContextEnd(cancelled, errAnswer)); got != (outbox.Error{Class: outbox.ClassUnavailable}) {
			t.Errorf("after a cancellation: %+v", got)
		}
	})
}
