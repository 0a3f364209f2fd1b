package relay

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
)

// retentionWith returns how long this relay keeps sent messages. Its default never shortens what the
// relays of another route have set.
func (r *Relay) retentionWith(cursors []*coverage.Cursor) time.Duration {
	keep := r.config.Retention.Sent
	if r.explicit.retention != 0 {
		return keep
	}
	for _, c := range cursors {
		if c.Retention() < 0 {
			return Keep
		}
		keep = max(keep, c.Retention())
	}
	return keep
}

// lateMarks remembers which numbers the store knows as sent late.
type lateMarks struct {
	numbers coverage.Set
	until   time.Time
}

// markLate makes the retention of messages that were sent long after their time count from now. It comes
// before their settle. One mark covers a whole backlog.
func (s *settler) markLate(outcomes []Outcome) {
	r := s.w.r.relay
	keep, now := time.Duration(r.subscriptions.retention.Load()), time.Now()
	if r.tables == nil || r.can.cleaner == nil || keep < coverage.MinRetention {
		return
	}
	if now.After(s.late.until) {
		s.late = lateMarks{}
	}
	storeNow := now
	if clock := s.w.can.clock; clock != nil {
		storeNow = clock.StoreTime()
	}
	onTime := storeNow.Add(-coverage.LateAfter(keep))
	var late coverage.Set
	for i := range outcomes {
		d := &outcomes[i].Delivery
		switch m := &d.Message; {
		case m.CreatedAt.After(onTime), m.NotBefore.After(onTime) && !m.NotBefore.After(storeNow):
		case outcomes[i].State != outbox.StateSent, m.Replay != 0, s.late.numbers.Has(d.Seq):
		case d.Parked:
			late = append(late, coverage.Range{d.Seq, d.Seq})
		default:
			late = append(late, coverage.Range{d.Seq, coverage.End})
		}
	}
	if late == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.recording, r.config.Lease/3)
	defer cancel()
	err := coverage.Update(ctx, r.tables, s.w.shard, []string{s.w.r.Name}, func(c *coverage.Cursor, _ int64) {
		numbers, valid := c.MarkLate(late, keep)
		s.late = lateMarks{numbers, now.Add(valid)}
	})
	if err != nil { // not settling would repeat the messages, and the settle reports an outage
		s.late = lateMarks{}
		s.w.r.log.Debug("cannot extend the retention of late messages", "shard", s.w.shard, "error", describe(err))
	}
}
