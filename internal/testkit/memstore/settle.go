package memstore

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/outbox"
)

// Settle records the outcomes, all or none, and extends the lease. The error is storage.ErrFenced if
// another relay has taken over.
func (l *lease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	sent := time.Now()
	if err := ctx.Err(); err != nil {
		return err
	}
	s := l.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	for i := range outcomes {
		if err := l.checkOutcome(&outcomes[i]); err != nil {
			return err
		}
	}
	c, now := l.cursor, time.Now()
	touched := make(map[string]bool)
	parked := false
	pages := l.parked.Promote(outcomes, l.claim.Hold)
	for i := range outcomes {
		o, d := &outcomes[i], &outcomes[i].Delivery
		parked = parked || d.Parked
		if o.Returned() || !d.Parked && o.State == outbox.StateSent {
			continue
		}
		l.applyOutcome(o, now)
		parked = true
		if d.Message.Key != "" {
			touched[d.Message.Key] = true
		}
	}
	l.unsettled.Remove(inflight.Settled(outcomes))
	l.parked.Settle(outcomes)
	for key := range touched {
		c.orderKey(key, pages)
	}
	c.pos, c.unsettled = l.pos, l.unsettled.Without(nil)
	l.fragments.Store(int64(len(c.unsettled.Ranges())))
	for _, r := range l.backlog.Ranges() {
		c.unsettled.Add(r.First, r.Last)
	}
	c.expires = now.Add(l.claim.TTL)
	if l.survived {
		c.deaths = 0
	}
	l.deadline = sent.Add(l.claim.TTL)
	if parked {
		s.wake()
	}
	return nil
}

// checkOutcome returns an error if the lease cannot record the outcome.
func (l *lease) checkOutcome(o *storage.Outcome) error {
	d := &o.Delivery
	switch o.State {
	case outbox.StateSent, outbox.StateRetrying, outbox.StateFailed, outbox.StateBlocked,
		outbox.StateScheduled, outbox.StateExpired, outbox.StatePending:
	case outbox.StateDiscarded:
		if d.State == outbox.StateDiscarded {
			break
		}
		fallthrough
	default:
		return fmt.Errorf("memstore: message %d: %q is not an outcome", d.Seq, o.State)
	}
	if d.Parked {
		if p := l.cursor.parked[d.Seq]; p == nil || !p.inFlight {
			return fmt.Errorf("memstore: parked message %d is not in flight", d.Seq)
		}
		return nil
	}
	if !l.unsettled.Has(d.Seq) {
		return fmt.Errorf("memstore: message %d is not in flight: it was not received, or is already settled", d.Seq)
	}
	return nil
}

func (l *lease) applyOutcome(o *storage.Outcome, now time.Time) {
	c, d := l.cursor, &o.Delivery
	p := c.parked[d.Seq]
	if p == nil {
		p = &parked{message: l.store.shards[l.claim.Shard][d.Seq-1].message, seq: d.Seq}
	}
	closes := o.Closes(l.claim.Hold)
	switch {
	case o.State == outbox.StateSent:
		c.remove(p)
		return
	case d.Changed(): // the lease knows of the change now
		due := p.due
		if p.operatorSettled() {
			due = time.Time{}
		}
		p.inFlight = false
		c.setState(p, p.state, false, due) // as the operator left it
		return
	case p.state == outbox.StateDiscarded: // an operator discarded it while it was in flight
		due := time.Time{}
		if closes {
			due = atOnce // the lease does not know of it yet
		}
		if o.Wait.Reason.IsLeftCall() {
			p.setError(o.Row())
			if o.State == outbox.StatePending {
				due = now.Add(o.RetryAfter)
			}
		}
		p.inFlight, p.attempts = o.Kept, o.Attempts
		c.setState(p, p.state, closes, due)
		return
	}
	p.inFlight = o.Kept
	c.setOutcome(p, o, closes, now)
}

func (c *cursor) setOutcome(p *parked, o *storage.Outcome, closes bool, now time.Time) {
	p.attempts = o.Attempts
	if row := o.Row(); o.State != outbox.StateBlocked || row.Error != "" {
		p.setError(row)
	}
	p.recordAttempt(o, now)
	p.retried = p.retried && o.State == outbox.StatePending && o.Class == ""
	switch o.State {
	case outbox.StateRetrying, outbox.StatePending:
		c.setState(p, o.State, closes, now.Add(o.RetryAfter))
	case outbox.StateScheduled:
		c.setState(p, o.State, closes, p.message.NotBefore)
	default: // blocked, failed, expired and discarded messages are not due
		c.setState(p, o.State, closes, time.Time{})
	}
}
