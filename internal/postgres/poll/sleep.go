package poll

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgwake"
)

// In a silence the watch starts a listener, and makes the next commit notify. It is *asleep* while the listener
// works, its last poll has seen that a message would notify, and no lease expects anything else. It then polls only to
// look for parked messages. A notification only brings the next poll forward, so a lost one loses no message.

const (
	// lookAhead is how much earlier than lookForParkedEvery the watch looks for parked messages. After a
	// pause of a whole second, pgxpool would ping the connection before each poll.
	lookAhead = 50 * time.Millisecond
	// digestAgainAfter is the pause after a poll that got no digest.
	digestAgainAfter = time.Minute

	idleStateSQL = ` UNION ALL SELECT -4, coalesce(budget, 0), coalesce(digest, 0) FROM %s(%t)`
	// invalidStatement is a class of errors (PostgreSQL documentation, "Error Codes").
	invalidStatement = "42"
)

// sleep is the watch's state in a silence. watch.mu guards it.
type sleep struct {
	pool       lendingPool     // nil: the watch never listens
	stream     postgres.Stream // may be nil
	listener   *listener       // the latest one; may be nil
	lastMoved  time.Time       // when a poll last found new numbers, or the budget used up
	armed      bool            // the last poll has seen that the next message would notify
	calm       *calm           // nil: the last poll had no digest
	nextDigest time.Time
}

// calm is a period in which all polls have had the same digest of the roster and the timers.
type calm struct {
	digest int64
	began  time.Time
	ctx    context.Context // ends with the period
	end    context.CancelFunc
}

// lenderOf returns the pool if the store may listen. Explicit intervals stay as they are.
func lenderOf(c Config, pace *pace) lendingPool {
	pool, ok := c.Pool.(lendingPool)
	if !ok || !pace.grows || pool.Stat().MaxConns() < pgwake.MinConnections {
		return nil
	}
	return pool
}

// pollWithSleep is poll. In a silence, it also asks for the state that sleeping depends on.
func (w *watch) pollWithSleep(ctx context.Context, sql string) (moved bool, err error) {
	more := w.prepareSleep(time.Now())
	if more != "" {
		sql = w.sqlWithParked // so the poll after a notification finds its statement prepared
	}
	moved, err = w.poll(ctx, sql+more)
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && more != "" && strings.HasPrefix(answer.Code, invalidStatement) {
		// Somebody has dropped the function, or revoked its privilege. The next listener finds that out.
		w.mu.Lock()
		w.stopListening()
		w.mu.Unlock()
		moved, err = w.poll(ctx, sql)
	}
	w.recordSleep(more != "", moved)
	return moved, err
}

// prepareSleep tends the listener. It returns what the poll has to ask in addition, which is nothing unless the
// watch listens in a silence.
func (w *watch) prepareSleep(now time.Time) (sql string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.sleep
	if s.pool == nil || s.stream != nil && s.stream.Live() { // a stream needs no listener
		w.stopListening()
		return ""
	}
	silent := w.pace.slowing()
	if s.listener != nil && !s.listener.ended() {
		s.listener.notePoll(now, silent)
		if silent && s.listener.arm(s.lastMoved, now) {
			return fmt.Sprintf(idleStateSQL, w.schema.Table("idle_state"), now.After(s.nextDigest))
		}
	} else if silent && (s.listener == nil || s.listener.mayRestart()) {
		s.listener = startListener(s.pool, w.schema, w.signalLeader)
	}
	return ""
}

// recordSleep takes over the result of a poll. asked means that it had the statement of prepareSleep.
func (w *watch) recordSleep(asked, moved bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, r := &w.sleep, &w.lastResult
	budgetUsed := asked && s.armed && r.wakeBudget == 0 // by a commit, whose numbers an earlier poll may have seen
	if moved || budgetUsed {
		s.lastMoved = time.Now()
	}
	if moved && asked {
		w.pace.postponeChecks()
	}
	s.armed = r.wakeBudget > 0 && !moved
	if asked && r.digest == 0 && r.began.After(s.nextDigest) {
		s.nextDigest = r.began.Add(digestAgainAfter)
	}
	if s.calm != nil && (s.calm.digest != r.digest || s.calm.ctx.Err() != nil) {
		s.calm.end()
		s.calm = nil
	}
	if s.calm == nil && r.digest != 0 && s.listener != nil {
		s.calm = &calm{digest: r.digest, began: time.Now()}
		s.calm.ctx, s.calm.end = context.WithCancel(s.listener.ctx)
	}
}

// stopListening ends the listener. The caller holds mu.
func (w *watch) stopListening() {
	if s := &w.sleep; s.listener != nil {
		s.listener.stop()
		s.listener = nil
	}
}

// soonestPoll returns when the next poll is due without a stream. The caller holds mu.
func (w *watch) soonestPoll() time.Time {
	switch l := w.sleep.listener; {
	case l != nil && l.lastHeard().After(w.lastResult.began):
		return w.lastPollEnd.Add(w.pace.min)
	case l != nil && l.works() && w.sleep.armed && w.pace.slowing() && w.allRest():
		untilLook := w.nextLookForParked.Add(-lookAhead).Sub(w.lastPollEnd)
		return w.lastPollEnd.Add(w.pace.limit(untilLook))
	default:
		return w.lastPollEnd.Add(min(w.interval, w.pace.longest()))
	}
}

// allRest reports whether the last poll has given no waiting lease anything to do, and nothing is due soon.
// So it is false while a number is missing, whose transaction may not notify. The caller holds mu.
func (w *watch) allRest() bool {
	for _, l := range w.waiting {
		if l.pollsBefore == w.polls || !l.mayRest() {
			return false
		}
	}
	return true
}

// AwaitChange blocks while the store's polls show that the roster is as it was at since, and that no timer is due
// soon. It returns at once if they do not look at that.
func (s *Store) AwaitChange(ctx context.Context, since time.Time) {
	w := s.watch.Load()
	if w == nil {
		return
	}
	w.mu.Lock()
	calm := w.sleep.calm
	w.mu.Unlock()
	if calm == nil || calm.began.After(since) {
		return
	}
	select {
	case <-calm.ctx.Done():
	case <-ctx.Done():
	}
}
