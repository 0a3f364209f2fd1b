package redrive

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

func TestMover(t *testing.T) {
	for _, wrong := range []inbox.Redrive{{Most: -1}, {Rate: -0.1}} {
		if _, err := New(wrong); err == nil {
			t.Errorf("%+v was accepted", wrong)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		told := 0
		m, err := New(inbox.Redrive{
			Most: 2, Rate: 1, Pick: func(d *inbox.DeadLetter) bool { return d.BrokerID != "other" },
			Done: func(*inbox.DeadLetter, error) { told++ },
		})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		for i, c := range []struct {
			letter inbox.DeadLetter
			err    error // of the move
			moved  bool
			ends   bool
			wants  int // after it
		}{
			{letter: inbox.DeadLetter{BrokerID: "other", Source: "a"}, wants: 2},
			{letter: inbox.DeadLetter{Source: "a"}, moved: true, wants: 1},
			{letter: inbox.DeadLetter{Source: "a"}, err: outbox.Permanent(errors.New("too large")), wants: 1},
			{letter: inbox.DeadLetter{Source: "a"}, err: outbox.Unavailable(errors.New("away")), ends: true, wants: 1},
			{letter: inbox.DeadLetter{}, wants: 1}, // from nowhere
			{letter: inbox.DeadLetter{Source: "a"}, moved: true, wants: 0},
		} {
			moved, err := m.Take(t.Context(), &c.letter, func(_ context.Context, to string) error {
				if to != "a" {
					t.Errorf("%d goes to %q", i, to)
				}
				return c.err
			})
			if moved != c.moved || (err != nil) != c.ends || m.Wants(10) != c.wants {
				t.Errorf("%d: moved %t, %v, %d are wanted", i, moved, err, m.Wants(10))
			}
		}
		if want := (inbox.Redriven{Moved: 2, Left: 1, Failed: 3}); m.Done != want || told != 5 || time.Since(begun) != 3*time.Second {
			t.Errorf("%+v, %d told, after %v", m.Done, told, time.Since(begun))
		}
	})
}
