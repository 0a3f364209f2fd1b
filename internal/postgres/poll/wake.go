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

// wake has the facts from which the watch's state follows; see wake_state.go. watch.mu guards it.
type wake struct {
	pool           lendingPool     // nil: the watch never listens
	stream         postgres.Stream // may be nil
	listener       *listener       // the latest one; may be nil
	lastMoved      time.Time       // when a poll last found new numbers, or the budget used up
	commitNotifies bool            // the last poll has seen that the next message would notify
	unchanged      *digestPeriod   // nil: the last poll had no digest
	nextDigest     time.Time
}

// digestPeriod is a period in which all polls have had the same digest of the roster and the timers.
type digestPeriod struct {
	digest int64
	began  time.Time
	ctx    context.Context // ends with the period
	end    context.CancelFunc
}

// lenderOf returns the pool if the store may listen. Explicit intervals stay as they are.
func lenderOf(c Config, pauses *pauses) lendingPool {
	pool, ok := c.Pool.(lendingPool)
	if !ok || !pauses.grows || pool.Stat().MaxConns() < pgwake.MinConnections {
		return nil
	}
	return pool
}

// pollAndListen is poll. In a silence, it also asks for the facts of the SQL function idle_state.
func (w *watch) pollAndListen(ctx context.Context, sql string) (moved bool, err error) {
	more := w.tendListener(time.Now())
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
	w.recordIdleState(more != "", moved)
	return moved, err
}

// tendListener starts, tests and stops the listener. It returns what the poll has to ask in addition,
// which is nothing unless the watch listens in a silence.
func (w *watch) tendListener(now time.Time) (sql string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.wake
	if s.pool == nil || s.stream != nil && s.stream.Live() { // a stream needs no listener
		w.stopListening()
		return ""
	}
	isSilent := w.pauses.growing()
	if s.listener != nil && !s.listener.ended() {
		s.listener.notePoll(now, isSilent)
		if isSilent && s.listener.arm(s.lastMoved, now) {
			return fmt.Sprintf(idleStateSQL, w.schema.Table("idle_state"), now.After(s.nextDigest))
		}
	} else if isSilent && (s.listener == nil || s.listener.mayRestart()) {
		s.listener = startListener(s.pool, w.schema, w.signalLeader)
	}
	return ""
}

// recordIdleState takes over the result of a poll. asked means that it had the statement of tendListener.
func (w *watch) recordIdleState(asked, moved bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, r := &w.wake, &w.lastResult
	budgetUsed := asked && s.commitNotifies && r.wakeBudget == 0 // by a commit, whose numbers an earlier poll may have seen
	if moved || budgetUsed {
		s.lastMoved = time.Now()
	}
	if moved && asked {
		w.pauses.postponeChecks()
	}
	s.commitNotifies = r.wakeBudget > 0 && !moved
	if asked && r.digest == 0 && r.began.After(s.nextDigest) {
		s.nextDigest = r.began.Add(digestAgainAfter)
	}
	if s.unchanged != nil && (s.unchanged.digest != r.digest || s.unchanged.ctx.Err() != nil) {
		s.unchanged.end()
		s.unchanged = nil
	}
	if s.unchanged == nil && r.digest != 0 && s.listener != nil {
		s.unchanged = &digestPeriod{digest: r.digest, began: time.Now()}
		s.unchanged.ctx, s.unchanged.end = context.WithCancel(s.listener.ctx)
	}
}

// stopListening ends the listener. The caller holds mu.
func (w *watch) stopListening() {
	if s := &w.wake; s.listener != nil {
		s.listener.stop()
		s.listener = nil
	}
}

// AwaitChange blocks while the store's polls show that the roster is as it was at since, and that no timer is due
// soon. It returns at once if they do not look at that.
func (s *Store) AwaitChange(ctx context.Context, since time.Time) {
	w := s.watch.Load()
	if w == nil {
		return
	}
	w.mu.Lock()
	period := w.wake.unchanged
	w.mu.Unlock()
	if period == nil || period.began.After(since) {
		return
	}
	select {
	case <-period.ctx.Done():
	case <-ctx.Done():
	}
}
