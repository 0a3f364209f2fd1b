package poll

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/numset"
)

// errAltered means that the lease must load its state again. The sequence or the server may not
// be the one that the state describes.
var errAltered = errors.New("the message table's sequence was altered or restarted, or the server restarted or failed over: the relay reads its state again")

// checkLog looks for changes that somebody has made to the message table by hand. It checks the
// origin after every poll, and everything else every inspectEvery.
func (l *lease) checkLog(ctx context.Context, r shardResult) error {
	if r.origin != l.cursor.Origin {
		return errAltered
	}
	if l.checksPostponed() {
		return nil
	}
	now, inspectAt := time.Now(), l.nextInspection
	if l.watch.pauses.silence.Quiet() {
		inspectAt = inspectAt.Add(quietInspectionDelay)
	}
	if now.After(l.nextHeal) { // one poll may wake all shards, which would each open a connection
		backoff.Pause(ctx, l.watch.pauses.renewalDelay(l.reader.shard))
	}
	if now.After(inspectAt) {
		l.nextInspection = l.store.pauses.nextCheck(l.reader.shard, now, inspectEvery)
		if err := l.store.inspectShared(ctx, l.watch, l.reader.shard); err != nil {
			return err
		}
		if err := l.cursor.CheckReuse(ctx); err != nil {
			return err
		}
	}
	if now.After(l.nextHeal) {
		l.nextHeal = l.store.pauses.nextCheck(l.reader.shard, now, healEvery)
		var err error
		if l.healedUpTo, err = l.cursor.Heal(ctx, l.healedUpTo); err != nil {
			return err
		}
	}
	return nil
}

// checksPostponed reports whether checkLog has to wait for a moment. It never does after a change was noticed.
func (l *lease) checksPostponed() bool {
	return l.watch.pauses.checksPostponed() && !l.nextInspection.IsZero()
}

// nextCheck returns when a lease that has nothing else to do calls checkLog. In a long silence the
// inspection waits for a heal, or for the next message.
func (l *lease) nextCheck() time.Time {
	postponed := l.watch.pauses.silence.Quiet() && !l.nextInspection.IsZero()
	if postponed || l.nextHeal.Before(l.nextInspection) {
		return l.nextHeal
	}
	return l.nextInspection
}

// skipFirstPoll lets a new lease read at once, if Acquire has just made the checks of checkLog. Acquire
// may have relied on another lease's inspection. That counts if the sequence was never altered since
// the store's first poll.
func (l *lease) skipFirstPoll(now time.Time) {
	if now.Sub(l.takenAt) < inspectionValidFor && l.cursor.Origin == l.watch.firstOrigins[l.reader.shard] {
		l.tail = min(l.cursor.Tail, maxNumber)
		l.nextInspection = l.store.pauses.nextCheck(l.reader.shard, now, inspectEvery)
	}
}

// inspectionValidFor is how long a successful inspection of a message table is valid for all leases
// of the shard. With hundreds of routes, each shard has hundreds of leases.
const inspectionValidFor = time.Second

// inspection describes the last successful inspection of a message table, or of what all shards share.
type inspection struct {
	lock  chan struct{} // full while a lease inspects; guards began
	began time.Time
}

func newInspection() inspection { return inspection{lock: make(chan struct{}, 1)} }

func newInspections(shards int) []inspection {
	all := make([]inspection, shards)
	for shard := range all {
		all[shard] = newInspection()
	}
	return all
}

// inspectShared returns an error if reading the shard is unsafe. A later version may have migrated
// the tables, or somebody may have changed the message table by hand.
func (s *Store) inspectShared(ctx context.Context, w *watch, shard int) error {
	return s.unlessRecent(ctx, w, &w.inspections[shard], func() error {
		err := s.unlessRecent(ctx, w, &w.serverInspection, func() error { return s.inspectServer(ctx) })
		if err == nil {
			err = postgres.CheckLog(ctx, s.cfg.Pool, s.cfg.Schema, shard)
		}
		if err == nil && s.rowsHidden.Swap(false) {
			// A session keeps the plan of a statement, together with the row security policies that
			// applied when the plan was made. PostgreSQL makes a new plan when the table changes. It
			// does not when the role gets BYPASSRLS or becomes a member of the table's owner.
			resetPool(s.cfg.Pool)
		}
		return err
	})
}

// unlessRecent inspects, unless the last inspection is still valid.
func (s *Store) unlessRecent(ctx context.Context, w *watch, last *inspection, inspect func() error) error {
	oldest := time.Now().Add(-inspectionValidFor)
	select {
	case last.lock <- struct{}{}:
		defer func() { <-last.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if last.began.After(oldest) && last.began.After(w.logsChangedAt()) && !s.rowsHidden.Load() {
		return nil
	}
	began := time.Now()
	if err := inspect(); err != nil {
		if ctx.Err() == nil {
			s.rowsHidden.Store(true)
		}
		return err
	}
	last.began = began
	return nil
}

func (s *Store) inspectServer(ctx context.Context) error {
	if _, err := postgres.CheckSchema(ctx, s.cfg.Pool, s.cfg.Schema); err != nil {
		return err
	}
	err := postgres.CheckServer(ctx, s.cfg.Pool, s.cfg.Schema)
	if errors.Is(err, postgres.ErrStandby) {
		// The address may lead to the primary by now, but open connections stay with the
		// standby.
		resetPool(s.cfg.Pool)
	}
	return err
}

// lookForChangesEvery is the pause between two checks whether something hides messages from
// leases that wait. A read that declares numbers dead makes this check itself.
const lookForChangesEvery = 500 * time.Millisecond

// recordLogsChanged records that the watch has noticed a change to a message table or its
// sequence. Earlier inspections say nothing about it, so the leases that wait inspect their
// message tables at once.
func (w *watch) recordLogsChanged() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logsChanged, w.skipped = time.Now(), 0
	for _, l := range w.waiting {
		l.nextInspection = time.Time{}
	}
}

// logsChangedAt returns when the watch last noticed such a change.
func (w *watch) logsChangedAt() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logsChanged
}

// lookForChanges checks twice a second whether all leases that wait can still see every message. If
// something has changed, these leases inspect their message tables at once. In a long silence it
// does nothing: the next message brings an inspection anyway.
func (w *watch) lookForChanges(ctx context.Context) error {
	now := time.Now()
	if now.Before(w.nextLookForChanges) || w.pauses.silence.Quiet() || w.pauses.checksPostponed() {
		return nil
	}
	w.nextLookForChanges = now.Add(lookForChangesEvery)
	w.mu.Lock()
	logs := map[int]uint32{}
	for _, l := range w.waiting {
		logs[l.reader.shard] = l.cursor.Log
	}
	w.mu.Unlock()
	changed, err := postgres.Changed(ctx, w.db, w.schema, logs)
	if changed {
		w.recordLogsChanged()
	}
	return err
}

// readChecked works like reader.read. Before anything is handed out, it also checks whether the
// sequence was set back and has since gone past the position again. Then there are new
// messages with numbers that count as done, and later messages must not overtake them. Two
// things show this:
//   - TRUNCATE … RESTART IDENTITY gives the sequence another origin. So does another server.
//   - After setval the sequence gives out every number before the position again. So it is
//     enough to look at one row. The transaction that first drew its number has an id below
//     known.xid. A higher id shows that the number was given out again.
func (l *lease) readChecked(ctx context.Context, numbers []int64, in numset.Range, limit int, withXids bool) (readResult, error) {
	l.mu.Lock()
	known := l.bounds.confirmed
	l.mu.Unlock()
	l.reader.doneSeq, l.reader.tail = known.pos, l.tail
	sent := time.Now()
	got, err := l.reader.read(ctx, numbers, in, limit, withXids)
	if err == nil {
		l.watch.clock.Observe(l.reader.decoder.serverNow, sent)
	}
	switch {
	case err != nil:
		return got, err
	case got.origin != l.cursor.Origin:
		return got, errAltered
	case known.xid != 0 && got.doneXid >= known.xid && known.pos != l.restoredSeq:
		l.restoredSeq = known.pos
		return got, l.cursor.CheckReuse(ctx)
	}
	return got, nil
}

// streamShowsReuse reports whether the sequence may have given out a number again. It looks
// for a message from the stream whose number already counts as done. The first transaction
// with that number may not be the one that wrote the message.
//
// The cause may also be harmless: the stream is late with a message that a poll has handed out.
func (l *lease) streamShowsReuse(queue []batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.bounds.confirmed
	for _, b := range queue {
		if known.xid == 0 || b.xidLimit <= known.xid {
			continue
		}
		for i := range b.rows {
			if seq := b.rows[i].Seq; seq <= known.pos && !l.gaps.has(seq) && !l.inFlight.Has(seq) {
				return true
			}
		}
	}
	return false
}

// bound says that every transaction that drew a number up to pos has an id below xid.
type bound struct {
	pos     int64
	xid     uint64
	knownAt time.Time
}

// bounds holds a new bound back until it is confirmed. A poll that began after the bound was
// known must have found that the sequence had not gone back.
//
// Otherwise this could happen: the sequence goes back, new messages draw old numbers, and then
// a settle gives a bound. This bound would cover the new messages, and they would count as
// read.
type bounds struct {
	// latest comes from the latest settle. unconfirmed waits for its poll.
	latest, unconfirmed, confirmed bound
}

// confirm confirms the bound that waits, if it is older than a poll that found the sequence in
// order. began is when that poll began.
func (b *bounds) confirm(began time.Time) {
	if b.unconfirmed.knownAt.Before(began) {
		b.confirmed, b.unconfirmed = b.unconfirmed, b.latest
	}
}
