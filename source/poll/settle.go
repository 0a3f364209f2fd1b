package poll

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	// maxAgeInCursorRow is how long the cursor row holds missing numbers. After that they get
	// a row of their own. Most have appeared by then.
	maxAgeInCursorRow = time.Second
	// maxRangesInCursorRow is the maximum number of ranges that the cursor row holds for one
	// group.
	maxRangesInCursorRow = 50
)

// Settle records the outcomes and the reading position in one transaction, and renews the
// lease. It returns relay.ErrFenced if another relay has taken the lease.
func (l *lease) Settle(ctx context.Context, outcomes []relay.Outcome) error {
	if err := l.awaitVisible(ctx, outcomes); err != nil {
		return err
	}
	if err := l.markAdopted(ctx, outcomes); err != nil {
		return err
	}
	l.mu.Lock()
	l.gaps.stopGrowing()
	settled := settledRanges(outcomes)
	progress := pgstore.Progress{Pos: l.pos, Seen: l.seenXid, Unsettled: l.inFlight.Clone(), Gaps: map[int64]numset.Set{}, Checked: l.bounds.confirmed.pos, CheckedXid: l.bounds.confirmed.xid}
	for _, r := range settled {
		progress.Unsettled.Remove(r.First, r.Last)
	}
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
			l.parkedInFlight[o.Delivery.Seq] = struct{}{} // in flight, though due after this commit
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
		return err
	}
	l.deadline = l.cursor.Deadline()
	l.bounds.latest = bound{progress.Pos, xid, time.Now()}
	for _, r := range settled {
		l.inFlight.Remove(r.First, r.Last)
	}
	for i := range outcomes {
		o := &outcomes[i]
		if o.Returned() {
			continue
		}
		if o.Delivery.Parked && !o.Kept {
			delete(l.parkedInFlight, o.Delivery.Seq)
			delete(l.scheduledInFlight, o.Delivery.Seq)
		}
		if o.Delivery.Parked || o.State != outbox.StateSent {
			l.readParkedNow = true
			l.wakeUp()
		}
	}
	l.gaps.rowsToDelete = l.gaps.rowsToDelete[deleted:]
	for _, g := range groups {
		if saved, ok := progress.Gaps[g.id]; ok {
			g.saved, g.mayHaveRow = saved, !saved.Empty()
		}
		if g.horizon == 0 {
			g.horizon, g.horizonAt = xid, time.Now()
		}
	}
	return nil
}

// saveGroup adds a group to what the settle writes. A young and small group goes into the
// cursor row. Any other group gets a row of its own, which is written only when it changes.
func (l *lease) saveGroup(g *group, p *pgstore.Progress) {
	if !g.mayHaveRow && time.Since(g.missingSince) < maxAgeInCursorRow && len(g.numbers.Ranges()) <= maxRangesInCursorRow {
		for _, r := range g.numbers.Ranges() {
			p.Unsettled.Add(r.First, r.Last)
		}
		return
	}
	if !slices.Equal(g.saved.Ranges(), g.numbers.Ranges()) {
		p.Gaps[g.id] = g.numbers.Clone()
		g.mayHaveRow = true // even if the group ends before the settle returns
	}
}

// settledRanges returns the numbers in the message table that have an outcome now.
func settledRanges(outcomes []relay.Outcome) []numset.Range {
	numbers := make([]int64, 0, len(outcomes))
	for i := range outcomes {
		if o := &outcomes[i]; !o.Delivery.Parked && !o.Returned() {
			numbers = append(numbers, o.Delivery.Seq)
		}
	}
	slices.Sort(numbers)
	var ranges []numset.Range
	for _, n := range numbers {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Last+1 >= n {
			ranges[last].Last = n
		} else {
			ranges = append(ranges, numset.Range{First: n, Last: n})
		}
	}
	return ranges
}
