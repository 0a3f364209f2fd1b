package memstore

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/handback"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// isInCall reports whether a call holds a lease on the row.
func (p *parked) isInCall() bool { return p.err.Reason.IsLeftCall() && p.due.After(time.Now()) }

// isInBatch reports whether a call holds a lease on the row, or on another row of its key with the same token.
func (c *cursor) isInBatch(p *parked) bool {
	if !p.err.Reason.IsLeftCall() {
		return false
	}
	for _, other := range c.parked {
		if other.err.Error == p.err.Error && other.isInCall() && (other == p || (other.closesKey && other.message.Key == p.message.Key)) {
			return true
		}
	}
	return false
}

// HandBack implements storage.Lease. It does not order the keys, because the next lease does.
func (l *lease) HandBack(_ context.Context, outcomes []storage.Outcome) error {
	s, c := l.store, l.cursor
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.token != l.token || l.closed {
		return storage.ErrFenced
	}
	rows := map[int64]handback.Row{}
	for _, seq := range handback.Seqs(outcomes) {
		m := &s.shards[l.claim.Shard][seq-1].message
		row := handback.Row{ID: m.ID, Key: m.Key}
		if p := c.parked[seq]; p != nil {
			row.State, row.Replay, row.Attempts, row.Class = p.state, p.message.Replay, p.attempts, p.class
		}
		rows[seq] = row
	}
	plan, now := handback.Select(outcomes, rows, coverage.Progress{Pos: c.pos, Unsettled: c.unsettled}), time.Now()
	for _, o := range plan.Outcomes { // this store erases nothing
		if o.Delivery.Parked || o.Parks() {
			l.applyOutcome(&o, now)
		}
	}
	c.pos, c.unsettled, c.expires = plan.Progress.Pos, plan.Progress.Unsettled, now.Add(l.claim.TTL)
	return nil
}

// RenewCalls implements storage.Lease.
func (l *lease) RenewCalls(_ context.Context, token string, seqs []int64) (held []int64, err error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	for _, seq := range seqs {
		p := l.cursor.parked[seq]
		if p == nil || p.err.Token != token {
			continue
		}
		if p.isInCall() {
			l.cursor.setDue(p, time.Now().Add(l.claim.TTL))
		}
		if p.state == outbox.StateBlocked || (p.state == outbox.StatePending && p.isInCall()) {
			held = append(held, seq)
		}
	}
	return held, nil
}

// ServerChanged implements storage.Lease.
func (*lease) ServerChanged(context.Context) (bool, error) { return false, nil }

// EndCalls implements storage.Lease.
func (l *lease) EndCalls(_ context.Context, token string, outcomes []storage.Outcome) error {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	for i := range outcomes {
		o := &outcomes[i]
		if p := l.cursor.parked[o.Delivery.Seq]; p != nil && p.err.Token == token {
			l.cursor.endCall(p, o)
		}
	}
	l.store.wake()
	return nil
}

func (c *cursor) endCall(p *parked, o *storage.Outcome) {
	switch {
	case o.State == outbox.StateSent:
		p.setError(errortext.Write(waits.Facts{Wait: waits.Wait{Reason: waits.Succeeded}}, ""))
		if p.state != outbox.StateBlocked {
			c.setState(p, p.state, p.closesKey, atOnce)
		}
	case p.state == outbox.StateBlocked:
		p.setError(o.Row())
	case !p.isInCall():
	case p.state == outbox.StatePending:
		c.setOutcome(p, o, p.closesKey, time.Now())
		if o.State == outbox.StateFailed && p.closesKey && !o.Closes(c.hold) {
			c.setState(p, p.state, true, atOnce) // tells the holder, as an operator's release does
		}
	case o.Wait.Reason != waits.CutOff: // it is discarded
		p.setError(errortext.Row{})
		c.setState(p, p.state, p.closesKey, atOnce)
	}
}
