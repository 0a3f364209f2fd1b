package memstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/statecount"
	"github.com/postrider/postrider/internal/storage/timerstatus"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Status returns statistics about the routes, the relays and the stored messages. It implements
// admin.Reader.
func (a *Admin) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	status, err := a.status(ctx, o)
	if err == nil {
		timerstatus.AddSchedules(ctx, a.store.Schedules().Read, o, &status)
		timerstatus.Add(ctx, a.TimerTable(), o, &status)
	}
	return status, err
}

func (a *Admin) status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	o = o.Normal()
	s := a.store
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	status := admin.Status{At: now, Shards: len(s.shards), Routes: []admin.RouteStatus{}, Relays: []admin.RelayStatus{}, Unrouted: []admin.Unrouted{}}
	names, err := routenames.Read(ctx, s.coverage())
	if err != nil {
		return admin.Status{}, err
	}
	status.Names = names
	for _, log := range s.shards {
		if len(log) > 0 && (status.Stored.Oldest.IsZero() || log[0].message.CreatedAt.Before(status.Stored.Oldest)) {
			status.Stored.Oldest = log[0].message.CreatedAt
		}
	}
	for _, name := range s.routes(now) {
		status.Routes = append(status.Routes, s.routeStatus(name, o.CountUpTo, now))
	}
	for _, owner := range slices.Sorted(maps.Keys(s.members)) {
		if m := s.members[owner]; now.Before(m.expires) {
			status.Relays = append(status.Relays, admin.RelayStatus{Owner: owner, Routes: slices.Clone(m.routes), JoinedAt: m.joinedAt, Expires: m.expires})
			if m.report != nil {
				status.AddReport(owner, m.reportedAt, m.report)
			}
		}
	}
	err = unrouted.AddStatus(ctx, s.coverage(), o, &status)
	return status, err
}

func (s *Store) routeStatus(name string, countUpTo int, now time.Time) admin.RouteStatus {
	r := admin.RouteStatus{Name: name, Topics: []string{}, Orphaned: s.servedBy(name, now) == "", Shards: []admin.ShardStatus{}, Parked: []admin.StateCount{}}
	if p, ok := s.paused[name]; ok {
		r.Paused, r.PausedAt, r.PausedBy, r.PausedNote = true, p.at, p.by, p.note
	}
	counts := make(map[outbox.State]*admin.StateCount)
	var lastErrors []statecount.LastError
	for shard := range s.shards {
		c := s.cursors[cursorKey{name, shard}]
		if c == nil {
			continue
		}
		one := admin.ShardStatus{Shard: shard, Topics: slices.Clone(c.topics), Position: c.pos, Tail: int64(len(s.shards[shard])), Unsettled: c.unsettled.Len()}
		one.Events = coverage.EventsIn(c.coverage)
		if c.owner != "" {
			one.LeaseUntil = c.expires
			if now.Before(c.expires) {
				one.Owner = c.owner
			}
		}
		r.Add(one)
		n, oldest, unread := c.pending(s.shards[shard])
		r.Pending, r.PendingEstimated = r.Pending-r.PendingEstimated-one.Unsettled+n, 0 // Add counts each number
		setIfOlder(&r.OldestPending, oldest)
		setIfOlder(&r.OldestUnread, unread)
		c.countParked(&r, counts, countUpTo, now)
		c.countHeld(&r, outbox.StateFailed, countUpTo)
		c.countHeld(&r, outbox.StateRetrying, countUpTo)
		lastErrors = append(lastErrors, c.lastErrors()...)
	}
	for _, state := range admin.States {
		switch count := counts[state]; {
		case count == nil:
		case state == outbox.StatePending: // the route has read it and put it back untried
			r.Pending, r.PendingAtLeast = r.Pending+count.Count, count.AtLeast
			setIfOlder(&r.OldestPending, count.Oldest)
		default:
			r.Parked = append(r.Parked, *count)
		}
	}
	statecount.SetLastErrors(&r, lastErrors)
	return r
}

// setIfOlder sets the time to the other one if that is earlier. A zero time counts as none.
func setIfOlder(at *time.Time, other time.Time) {
	if !other.IsZero() && (at.IsZero() || other.Before(*at)) {
		*at = other
	}
}

// pending counts the messages that the route has not read or not settled. It also returns when the
// first of them and the first unread one were enqueued, or the zero time if there is none.
func (c *cursor) pending(log []row) (count int64, oldest, unread time.Time) {
	waiting := c.unsettled.Clone()
	waiting.Add(c.pos+1, int64(len(log)))
	takes, v := map[string]bool{}, c.covered(cursorKey{})
	_ = v.Decode() // only this package writes the record
	for n := range waiting.All() {
		r := &log[n-1]
		if r.tx.state != txCommitted {
			continue
		}
		own, known := takes[r.message.Topic]
		if !known {
			own = v.Takes(r.message.Topic)
			takes[r.message.Topic] = own
		}
		if !own {
			continue
		}
		if count++; count == 1 {
			oldest = r.message.CreatedAt
		}
		if n > c.pos && unread.IsZero() {
			unread = r.message.CreatedAt
		}
	}
	return count, oldest, unread
}

// countParked adds the parked messages to the counts. It counts up to upTo messages of each state.
func (c *cursor) countParked(r *admin.RouteStatus, counts map[outbox.State]*admin.StateCount, upTo int, now time.Time) {
	here := make(map[outbox.State]int)
	for _, n := range slices.Sorted(maps.Keys(c.parked)) {
		p := c.parked[n]
		if !p.inFlight && p.due.After(atOnce) && !p.due.After(now) && p.state != outbox.StateBlocked && !p.operatorSettled() {
			setIfOlder(&r.OldestDue, asStored(p.due))
		}
		if here[p.state] == upTo {
			continue
		}
		here[p.state]++
		sum := counts[p.state]
		if sum == nil {
			sum = &admin.StateCount{State: p.state}
			counts[p.state] = sum
		}
		sum.Count++
		sum.AtLeast = sum.AtLeast || here[p.state] == upTo
		p.addDetails(sum, now)
		switch {
		case p.message.Replay != 0, p.retried: // it counts from the time when an operator asked for that
			setIfOlder(&sum.Oldest, asStored(p.changedAt))
		case p.message.NotBefore.After(p.message.CreatedAt) && !p.message.NotBefore.After(p.changedAt):
			setIfOlder(&sum.Oldest, p.message.NotBefore)
		default:
			setIfOlder(&sum.Oldest, p.message.CreatedAt)
		}
	}
}

// queued reports whether an operator has retried the message, and no relay has recorded anything since.
func (p *parked) queued() bool { return p.state == outbox.StateRetrying && p.retried }

// addDetails adds what is special about the message's state to the count of that state.
func (p *parked) addDetails(sum *admin.StateCount, now time.Time) {
	changedAt := asStored(p.changedAt)
	switch {
	case p.queued():
		sum.Queued++
		setIfOlder(&sum.QueuedAt, changedAt)
	case p.isSnoozed():
		sum.Snoozed++
	case p.state == outbox.StateScheduled && !p.due.After(now):
		sum.Due++
	case p.state == outbox.StateExpired:
		if now.Sub(changedAt) < statecount.Recently {
			sum.Recent++
		}
		statecount.Expired{LastAt: changedAt}.AddTo(sum)
	}
}

// lastErrors returns the error with the highest number of each state, and a snooze apart from that.
func (c *cursor) lastErrors() (all []statecount.LastError) {
	type kind struct {
		state   outbox.State
		snoozed bool
	}
	last := map[kind]*parked{}
	for _, p := range c.parked {
		k := kind{p.state, p.isSnoozed()}
		if p.hasError() && (last[k] == nil || p.seq > last[k].seq) {
			last[k] = p
		}
	}
	for _, p := range slices.SortedFunc(maps.Values(last), byArrival) {
		all = append(all, statecount.LastError{State: p.state, Text: p.err.Error, Reason: p.err.Reason, At: asStored(p.changedAt), Snoozed: p.isSnoozed()})
	}
	return all
}

// hasError reports whether the message's error is the reason why it is unsent.
func (p *parked) hasError() bool {
	switch p.state {
	case outbox.StatePending:
		return p.err.Error != "" && p.err.Reason != waits.Turn && p.err.Reason != waits.Outage && !p.err.Reason.IsLeftCall()
	case outbox.StateRetrying, outbox.StateFailed:
		return p.err.Error != "" && !p.queued()
	}
	return false
}
