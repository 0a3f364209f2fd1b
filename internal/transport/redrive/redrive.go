// Package redrive moves dead letters one by one, for all brokers that keep them.
package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/time/rate"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// Mover applies an inbox.Redrive and counts the results. Only one goroutine may use it.
type Mover struct {
	// Done counts the dead letters that were handled so far.
	Done    inbox.Redriven
	redrive inbox.Redrive
	limit   *rate.Limiter
}

// New returns a Mover. It returns an error if a number in r is negative.
func New(r inbox.Redrive) (*Mover, error) {
	if r.Most < 0 || r.Rate < 0 {
		return nil, fmt.Errorf("redrive at most %d, %g a second: neither can be negative", r.Most, r.Rate)
	}
	m := &Mover{redrive: r, limit: rate.NewLimiter(rate.Inf, 1)}
	if r.Rate > 0 {
		m.limit = rate.NewLimiter(rate.Limit(r.Rate), 1)
	}
	return m, nil
}

// Wants returns how many more dead letters may be moved, but at most most.
func (m *Mover) Wants(most int) int {
	if m.redrive.Most == 0 {
		return most
	}
	return min(most, m.redrive.Most-m.Done.Moved)
}

// Take decides about one dead letter. If the letter is not selected, it stays. Otherwise Take
// waits for the rate limit and calls move. move sends the message to its destination and then
// deletes the dead letter. The end of ctx does not interrupt move. Take reports whether the
// letter was moved. It returns an error if no other letter can be moved either.
func (m *Mover) Take(ctx context.Context, letter *inbox.DeadLetter, move func(ctx context.Context, to string) error) (moved bool, err error) {
	if m.redrive.Pick != nil && !m.redrive.Pick(letter) {
		m.Done.Left++
		return false, nil
	}
	to := cmp.Or(m.redrive.To, letter.Source)
	if to == "" {
		// Other letters may have a source. SNS gives none to messages that it could not
		// deliver.
		err = outbox.Permanent(errors.New("the broker does not know where the message came from: choose a destination (--to)"))
	} else {
		if err := m.limit.Wait(ctx); err != nil {
			return false, err
		}
		err = move(context.WithoutCancel(ctx), to)
	}
	if m.redrive.Done != nil {
		m.redrive.Done(letter, err)
	}
	if err == nil {
		m.Done.Moved++
		return true, nil
	}
	m.Done.Failed++
	if outbox.ClassOf(err) == outbox.ClassUnavailable {
		return false, err
	}
	return false, nil
}
