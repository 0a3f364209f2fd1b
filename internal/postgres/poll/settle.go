package poll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/outbox"
)

// Outcomes are saved in any order, so a crash repeats only the unsettled messages. The next lease reads those
// first. Horizons are not saved: its own settles set new ones, which are higher and therefore safe.

const (
	// maxAgeInCursorRow is how long the cursor row holds missing numbers. After that they get
	// a row of their own. Most have appeared by then.
	maxAgeInCursorRow = time.Second
	// maxRangesInCursorRow is the maximum number of ranges that the cursor row holds for one
	// group.
	maxRangesInCursorRow = 50
)

// Settle records the outcomes and the reading position in one transaction, and renews the
// lease. It returns storage.ErrFenced if another relay has taken the lease.
func (l *lease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	if len(outcomes) == 0 {
		backoff.Pause(ctx, l.store.pauses.renewalDelay(l.reader.shard))
	}
	if err := l.awaitVisible(ctx, l.cursor.DB(), l.mustBeVisible(outcomes)); err != nil {
		return err
	}
	if err := l.markAdopted(ctx, "", outcomes); err != nil {
		return markDiskFull(err)
	}
	l.mu.Lock()
	l.gaps.stopGrowing()
	settled := inflight.Settled(outcomes)
	progress := postgres.Progress{Pos: l.pos, Seen: l.seenXid, Unsettled: l.inFlight.Without(settled), Gaps: map[int64]numset.Set{}, Checked: l.bounds.confirmed.pos, CheckedXid: l.bounds.confirmed.xid}
	progress.Promote = l.parked.Promote(outcomes, l.hold)
	l.fragments.Store(int64(len(progress.Unsettled.Ranges())))
	for _, id := range l.gaps.rowsToDelete {
		progress.Gaps[id] = numset.Set{}
	}
	groups := slices.Clone(l.gaps.groups)
	for _, g := range groups {
		l.saveGroup(g, &progress)
	}
	deleted := len(l.gaps.rowsToDelete)
	changesParked := false
	for i := range outcomes {
		o := &outcomes[i]
		if o.Kept {
			l.parked.AddUncounted(o.Delivery.Seq) // in flight, though due after this commit
		}
		changesParked = changesParked || o.Kept || o.Delivery.Parked && o.State == outbox.StateBlocked
	}
	if changesParked {
		l.parkedVersion++
	}
	l.mu.Unlock()

	xid, err := l.cursor.Settle(ctx, progress, outcomes)
	l.mu.Lock()
	defer l.mu.Unlock()
	if changesParked {
		l.parkedVersion++
	}
	if err != nil {
		for _, g := range groups {
			g.changed = true
		}
		return markDiskFull(err)
	}
	l.deadline = l.cursor.Deadline()
	l.bounds.latest = bound{progress.Pos, xid, time.Now()}
	l.inFlight.Remove(settled)
	l.parked.Settle(outcomes)
	for i := range outcomes {
		if o := &outcomes[i]; o.Delivery.Parked || o.Parks() {
			l.readParkedNow = true
			l.wakeUp()
		}
	}
	l.gaps.rowsToDelete = l.gaps.rowsToDelete[deleted:]
	for _, g := range groups {
		if saved, ok := progress.Gaps[g.id]; ok {
			g.mayHaveRow = !saved.Empty()
		}
		if g.horizon == 0 {
			g.horizon, g.horizonAt = xid, time.Now()
		}
	}
	return nil
}

// saveGroup adds a group to what the settle writes. A young and small group goes into the
// cursor row. Any other group gets a row of its own, which is written only when it changes.
func (l *lease) saveGroup(g *group, p *postgres.Progress) {
	if !g.mayHaveRow && time.Since(g.missingSince) < maxAgeInCursorRow && len(g.numbers.Ranges()) <= maxRangesInCursorRow {
		for _, r := range g.numbers.Ranges() {
			p.Unsettled.Add(r.First, r.Last)
		}
		return
	}
	if g.changed && (g.mayHaveRow || !g.numbers.Empty()) {
		p.Gaps[g.id], g.changed = g.numbers.Clone(), false
		g.mayHaveRow = true // even if the group ends before the settle returns
	}
}

// Fragments returns how many ranges the last settle wrote for the messages in flight.
func (l *lease) Fragments() int { return int(l.fragments.Load()) }

// maxWaitVisible is how long a settle waits until it can see the messages.
const maxWaitVisible = time.Second

var errInvisible = errors.New("their commit waits for a standby, or they were deleted")

// mustBeVisible returns the numbers of the streamed messages whose rows a settle needs. Parking copies the message from
// the table or refers to it there, and an UPDATE writes the status into an adopted table.
func (l *lease) mustBeVisible(outcomes []storage.Outcome) (numbers []int64) {
	for i := range outcomes {
		if o := &outcomes[i]; o.Delivery.Streamed && (o.Parks() || l.adopted != nil) {
			numbers = append(numbers, o.Delivery.Seq)
		}
	}
	return numbers
}

// awaitVisible waits until a SELECT shows streamed messages. The write-ahead log contains a commit a moment before any
// statement sees it.
//
// If a message does not appear, or if somebody has deleted it, the error wraps errInvisible.
// The next lease hands the message out again if it is there.
func (l *lease) awaitVisible(ctx context.Context, db postgres.DB, numbers []int64) error {
	for begun := time.Now(); len(numbers) > 0; {
		var visible int
		err := db.QueryRow(ctx, `SELECT count(*) FROM `+l.logTable+` WHERE seq = ANY ($1::bigint[])`, numbers).Scan(&visible)
		switch {
		case err != nil:
			return fmt.Errorf("check whether streamed messages of shard %d are in the message table: %w", l.reader.shard, err)
		case visible == len(numbers):
			return nil
		case time.Since(begun) > maxWaitVisible:
			return fmt.Errorf("%d streamed messages of shard %d are not in the message table: %w", len(numbers)-visible, l.reader.shard, errInvisible)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(l.store.cfg.MinInterval):
		}
	}
	return nil
}
