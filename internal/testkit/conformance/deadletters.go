package conformance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// DeadLettersHarness is a new, empty dead-letter queue.
type DeadLettersHarness struct {
	DeadLetters inbox.DeadLetters
	// Dead is the name of the dead-letter queue. Source is the queue (or the broker's equivalent)
	// whose dead letters go there. Other is another queue. All names have the form that
	// inbox.Redrive.To accepts.
	Dead, Source, Other string
	// NoSource means that the broker does not record where a dead letter came from.
	NoSource bool
	// Bury publishes the messages to Source and makes them dead letters.
	Bury func(t testing.TB, msgs []outbox.Message)
	// Cut makes the connection close as soon as DeadLetters tries to delete a message, so that the
	// broker never receives that request. This lasts until heal is called.
	Cut func() (heal func())
	// Take removes and returns the messages that wait in Source or Other.
	Take func(t testing.TB, name string) []outbox.Message
}

// DeadLetters tests implementations of inbox.DeadLetters. List must change nothing. A message that
// is being moved must always be in the dead-letter queue or in its destination, whatever happens.
func DeadLetters(t *testing.T, factory func(t testing.TB) DeadLettersHarness) {
	for _, test := range []struct {
		name string
		run  func(r *deadRig)
	}{
		{"a look changes nothing", deadListed},
		{"they go back to where they were", deadMoved},
		{"what is picked is moved, and the next redrive goes on", deadPicked},
		{"a redrive keeps to its rate", deadRated},
		{"a redrive that is interrupted loses nothing", deadInterrupted},
		{"a redrive that dies before it deletes loses nothing", deadCut},
		{"what has nowhere to go stays", deadRefused},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(&deadRig{brokerRig{t: t}, factory(t)})
		})
	}
}

type deadRig struct {
	brokerRig
	DeadLettersHarness
}

// bury creates n dead letters with different keys and types.
func (r *deadRig) bury(n int) []outbox.Message {
	r.t.Helper()
	msgs := r.texts(n)
	for i := range msgs {
		msgs[i].Key, msgs[i].Type, msgs[i].CreatedAt = fmt.Sprint("key", i), fmt.Sprint("type", i%2), time.Now()
	}
	r.Bury(r.t, msgs)
	r.stay(msgs)
	return msgs
}

// stay waits until the dead letters are exactly these messages. After a look, a broker may need
// a moment to show them again.
func (r *deadRig) stay(msgs []outbox.Message) []inbox.DeadLetter {
	r.t.Helper()
	var found []inbox.DeadLetter
	r.until(fmt.Sprintf("there are %d dead letters", len(msgs)), func() bool {
		var more bool
		var err error
		found, more, err = r.DeadLetters.List(r.t.Context(), len(msgs)+1)
		if err != nil || more {
			r.t.Fatalf("%d dead letters, more: %t, %v", len(found), more, err)
		}
		return len(found) == len(msgs)
	})
	got := make([]outbox.Message, len(found))
	for i := range found {
		got[i] = found[i].Message
	}
	r.same(msgs, got)
	return found
}

// arrived waits until these messages are in the queue with this name, and removes them from it.
func (r *deadRig) arrived(name string, msgs []outbox.Message) {
	r.t.Helper()
	var got []outbox.Message
	r.until(fmt.Sprintf("%d messages are in %s", len(msgs), name), func() bool {
		got = append(got, r.Take(r.t, name)...)
		return len(got) >= len(msgs)
	})
	r.same(msgs, got)
}

// same checks that both lists have the same messages, in any order.
func (r *deadRig) same(want, got []outbox.Message) {
	r.t.Helper()
	byID := map[string]outbox.Message{}
	for _, m := range got {
		byID[m.ID.String()] = m
	}
	if len(got) != len(want) || len(byID) != len(want) {
		r.t.Errorf("%d messages, %d different ones, want %d", len(got), len(byID), len(want))
	}
	for i, m := range want {
		if diff := differArrived(m, byID[m.ID.String()]); diff != "" {
			r.t.Errorf("message %d (-want +got):\n%s", i, diff)
		}
	}
}

func (r *deadRig) redrive(redrive inbox.Redrive, want inbox.Redriven) {
	r.t.Helper()
	if got, err := r.DeadLetters.Redrive(r.t.Context(), redrive); err != nil || got != want {
		r.t.Errorf("%+v, want %+v: %v", got, want, err)
	}
}

// to returns the destination for a redrive. It is empty if the broker knows the source.
func (r *deadRig) to() string {
	if r.NoSource {
		return r.Source
	}
	return ""
}

func deadListed(r *deadRig) {
	if found, more, err := r.DeadLetters.List(r.t.Context(), 3); err != nil || more || len(found) > 0 {
		r.t.Errorf("none: %d, more: %t, %v", len(found), more, err)
	}
	msgs := r.bury(13)
	for i, l := range r.stay(msgs) {
		if l.BrokerID == "" || l.Undecodable != nil || time.Since(l.At).Abs() > time.Hour || !r.NoSource && (l.Source != r.Source || l.Reason == "") {
			r.t.Errorf("dead letter %d: %+v", i, l)
		}
	}
	if found, more, err := r.DeadLetters.List(r.t.Context(), 10); err != nil || !more || len(found) != 10 {
		r.t.Errorf("10 of 13: %d, more: %t, %v", len(found), more, err)
	}
	r.stay(msgs)
}

func deadMoved(r *deadRig) {
	msgs := r.bury(25)
	r.redrive(inbox.Redrive{To: r.to()}, inbox.Redriven{Moved: 25})
	r.stay(nil)
	r.arrived(r.Source, msgs)
	r.redrive(inbox.Redrive{To: r.to()}, inbox.Redriven{})
}

func deadPicked(r *deadRig) {
	msgs := r.bury(24)
	var picked, left []outbox.Message
	for i, m := range msgs {
		if i%2 == 0 {
			picked = append(picked, m)
		} else {
			left = append(left, m)
		}
	}
	told := 0
	redrive := inbox.Redrive{
		To: r.Other, Most: 7, Pick: func(d *inbox.DeadLetter) bool { return d.Message.Type == "type0" },
		Done: func(_ *inbox.DeadLetter, err error) {
			if told++; err != nil {
				r.t.Error(err)
			}
		},
	}
	if done, err := r.DeadLetters.Redrive(r.t.Context(), redrive); err != nil || done.Moved != 7 || done.Failed > 0 || told != 7 {
		r.t.Errorf("%+v, %d told, %v", done, told, err)
	}
	redrive.Most = 0
	r.until("all are seen again", func() bool { // a broker may need a moment for this
		done, err := r.DeadLetters.Redrive(r.t.Context(), redrive)
		if err != nil || done.Failed > 0 {
			r.t.Fatalf("%+v, %v", done, err)
		}
		return told == len(picked) && done.Left == len(left)
	})
	r.stay(left)
	r.arrived(r.Other, picked)
}

func deadRated(r *deadRig) {
	r.bury(11)
	begun := time.Now()
	r.redrive(inbox.Redrive{To: r.to(), Rate: 10}, inbox.Redriven{Moved: 11})
	if took := time.Since(begun); took < time.Second {
		r.t.Errorf("11 messages, 10 a second, took %v", took)
	}
}

func deadInterrupted(r *deadRig) {
	msgs := r.bury(20)
	ctx, cancel := context.WithCancel(r.t.Context())
	told := 0
	done, err := r.DeadLetters.Redrive(ctx, inbox.Redrive{To: r.to(), Done: func(*inbox.DeadLetter, error) {
		if told++; told == 5 {
			cancel()
		}
	}})
	if err == nil || done.Moved != 5 {
		r.t.Errorf("%+v, %v", done, err)
	}
	r.until("the rest is moved", func() bool {
		more, err := r.DeadLetters.Redrive(r.t.Context(), inbox.Redrive{To: r.to()})
		if err != nil {
			r.t.Fatal(err)
		}
		done.Moved += more.Moved
		return done.Moved == len(msgs)
	})
	r.arrived(r.Source, msgs)
}

// deadCut tests a broken connection. The first message is then in its queue again and still a
// dead letter.
func deadCut(r *deadRig) {
	msgs := r.bury(5)
	heal := r.Cut()
	if done, err := r.DeadLetters.Redrive(r.t.Context(), inbox.Redrive{To: r.to()}); err == nil {
		r.t.Errorf("it ends well: %+v", done)
	}
	heal()
	r.stay(msgs)
	r.redrive(inbox.Redrive{To: r.to()}, inbox.Redriven{Moved: len(msgs)})
	r.stay(nil)
	var got []outbox.Message
	r.until("all are there, and one twice", func() bool {
		got = append(got, r.Take(r.t, r.Source)...)
		return len(got) > len(msgs)
	})
	distinct := map[uuid.UUID]outbox.Message{}
	for _, m := range got {
		distinct[m.ID] = m
	}
	r.same(msgs, slices.Collect(maps.Values(distinct)))
}

func deadRefused(r *deadRig) {
	msgs := r.bury(3)
	for _, to := range []string{"no-such-place", r.Dead} {
		var told error
		done, err := r.DeadLetters.Redrive(r.t.Context(), inbox.Redrive{To: to, Done: func(_ *inbox.DeadLetter, err error) { told = err }})
		if err == nil || told == nil || done != (inbox.Redriven{Failed: 1}) {
			r.t.Errorf("to %s: %+v, %v, told %v", to, done, err, told)
		}
	}
	for _, wrong := range []inbox.Redrive{{Most: -1}, {Rate: -1}} {
		if _, err := r.DeadLetters.Redrive(r.t.Context(), wrong); err == nil {
			r.t.Errorf("%+v was accepted", wrong)
		}
	}
	r.stay(msgs)
}
