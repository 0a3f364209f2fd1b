package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// lease is one relay's hold on one shard of one route.
type lease struct {
	store      *Store
	origin     int64  // see Engine.Origin
	reads      reader // its queries fail on another origin
	claim      storage.Claim
	takesTopic func(topic string) bool
	token      int64
	closedKeys map[string]int // by key, how many parked messages keep it closed
	queries    queries

	// Only Receive's goroutine uses these.
	pollInterval time.Duration   // the pause before it asks for commits again
	stride       inflight.Stride // how many rows to read for each message of the route
	emptyLog     LogVersion      // the version of the message table that had nothing new
	pageRows     int             // how many rows have about the bytes of a page
	runHasBegun  bool            // a single run has called Receive
	lookAt       time.Time       // when it must look for parked messages again, at the latest
	parkedFirst  bool            // the last collect read the parked messages before the message table
	ordering

	deaths     int         // how many leases in a row before this one ended in a crash
	takenAt    int64       // when the lease was taken, by the database's clock
	readBefore int64       // messages up to this number were read before the lease was taken
	lastNumber int64       // of the message table when the lease was taken, or at the last numberMore
	survived   bool        // the next settle resets the count of crashes to 0
	lastState  cursorState // the state that was recorded last
	rowDeleted bool        // somebody has deleted the cursor's row
	repaired   error       // says what repairNumbers has done
	passed     passed

	fragments atomic.Int64 // see Fragments
	mayBeDue  atomic.Bool  // false if only an operator can make a parked message due before lookAt

	mu       sync.Mutex
	deadline time.Time
	// pos is the highest number that the lease has read.
	pos int64
	// unsettled and backlog are the numbers up to pos without an outcome. This lease has read the former,
	// and still has to read the latter.
	unsettled inflight.Numbers
	backlog   numset.Set
	parked    inflight.Parked
	// settleCount is how many settles have ended. It shows whether one ended during a read.
	settleCount int
	settled     chan struct{} // of capacity one: outcomes were settled, which may have made parked messages due
	// changingParked is true while a settle changes which parked messages are due or in flight.
	// Until it has ended, no parked message can be handed out.
	changingParked bool
}

const (
	readCursorSQL = `SELECT token, owner, expires > {now}, expires > {now} + 86400000000 + ?3, pos, unsettled, topics
	FROM postrider_cursor WHERE route = ?1 AND shard = ?2`
	// newCursorSQL sets a token that no lease of an earlier cursor had.
	newCursorSQL = `INSERT INTO postrider_cursor (route, shard, token, owner, expires, started, pos, unsettled, topics, topics_from)
	VALUES (?1, ?2, {now}, '', 0, ?3, ?4, ?5, ?6, ?7)`
	// acquireSQL takes the token from the clock. After a restore, a count would repeat that of a running lease.
	acquireSQL = `UPDATE postrider_cursor SET deaths = CASE WHEN expires = 0 THEN 0 WHEN ?6 AND owner = ?1 THEN deaths ELSE deaths + 1 END,
	token = {greatest}(token + 1, {now}), owner = ?1, expires = {now} + ?2,
	topics_from = ?8, topics = ?5, coverage = ?11, outdated = 0, inbox_retention = ?7,
	destination = ?9, on_failure = CASE WHEN ?10 THEN 'hold' ELSE 'release' END, described_by = ?1
	WHERE route = ?3 AND shard = ?4`
	acquiredSQL = `SELECT token, deaths, started, topics_from, {now} FROM postrider_cursor WHERE route = ? AND shard = ?`
	// giveLeaseUpSQL lets the next owner take the lease. The old token cannot settle any more.
	giveLeaseUpSQL = `UPDATE postrider_cursor SET token = token + 1, expires = 0` + lastGrantedSQL
	// lastNumberSQL returns the highest number that a shard's message table ever had.
	lastNumberSQL = `SELECT coalesce(({sqlite}SELECT seq FROM sqlite_sequence WHERE name = '{log}'{mysql}SELECT last_seq FROM postrider_counter WHERE shard = {shard}{end}), 0)`
)

// mostAcquiring is how many leases are taken at a time. More would delay the renewals of the others.
const mostAcquiring = 64

// Acquire takes the lease on one shard of one route. The error wraps storage.ErrHeld if another owner
// has it. A *storage.ShardError says what somebody has to mend first, or what Acquire has repaired.
// Acquire implements storage.Store.
func (s *Store) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	if _, err := claim.Validate(s.shards); err != nil {
		return nil, s.dialect.errorf("acquire: %w", err)
	}
	s.silence.SetLimit(contract.MaxPollInterval(ctx))
	select {
	case s.acquiring <- struct{}{}:
		defer func() { <-s.acquiring }()
	case <-ctx.Done():
		return nil, s.dialect.errorf("acquire: %w", ctx.Err())
	}
	origin, err := s.engine.Origin(ctx)
	if err == nil {
		err = s.checkTables(ctx)
	}
	if err != nil {
		return nil, s.dialect.errorf("acquire: %w", err)
	}
	l := &lease{store: s, origin: origin, claim: claim, queries: queriesOf(claim.Shard), settled: make(chan struct{}, 1), pollInterval: minPollInterval, pageRows: pageSize}
	l.reads = reader{s.dialect, func(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
		return s.engine.Query(ctx, origin, text, args...)
	}}
	// Look before taking the lock for writing. Relays that wait for a lease must not hold up those
	// that write.
	if c, err := readCursor(ctx, s.reads, readCursorSQL, claim); err != nil {
		return nil, s.dialect.errorf("acquire: %w", err)
	} else if c.tooLong && c.owner != claim.Owner {
		return nil, &storage.ShardError{Err: s.dialect.errorf("acquire: %q has the lease of shard %d of route %q for longer than any relay requests; if no relay uses it, run: UPDATE postrider_cursor SET expires = 0 WHERE route = '%s' AND shard = %d",
			c.owner, claim.Shard, claim.Route, strings.ReplaceAll(claim.Route, "'", "''"), claim.Shard)}
	} else if c.held && c.owner != claim.Owner {
		s.keepLastState(&claim, nil)
		return nil, s.dialect.errorf("acquire: relay %q has the lease: %w", c.owner, storage.ErrHeld)
	} else if !c.exists && claim.Start == storage.StartNow {
		if err := s.engine.Number(ctx); err != nil {
			return nil, s.dialect.errorf("acquire: %w", err)
		}
	}
	before := time.Now()
	if err := l.write(ctx, l.take); err != nil {
		return nil, s.dialect.errorf("acquire: %w", err)
	}
	s.keepLastState(&claim, nil)
	if l.repaired != nil { // an error is the way to the relay's log, and to status
		return nil, s.dialect.errorf("acquire: %w", l.repaired)
	}
	l.deadline = before.Add(claim.TTL)
	claim.Request.Grant(l.claim.Topics)
	l.queue = l.newQueue()
	return l, nil
}

// checkTables returns an error if this Store cannot use the present tables. Another database may
// have taken the place of the one that the Store opened.
func (s *Store) checkTables(ctx context.Context) error {
	shards, err := s.engine.CheckTables(ctx, s.reads.db)
	if err == nil && shards != s.shards {
		err = fmt.Errorf("the database now has %d shards, but had %d when this program opened it: restart this program", shards, s.shards)
	}
	return err
}

// cursor is the row of one shard of one route.
type cursor struct {
	exists    bool
	token     int64
	owner     string
	held      bool
	tooLong   bool // the lease ends later than any relay asks for
	pos       int64
	unsettled string
	topics    string // of the last lease
}

func readCursor(ctx context.Context, q querier, query string, claim storage.Claim) (cursor, error) {
	c := cursor{exists: true}
	err := q.QueryRowContext(ctx, query, claim.Route, claim.Shard, claim.TTL.Microseconds()).Scan(&c.token, &c.owner, &c.held, &c.tooLong, &c.pos, &c.unsettled, &c.topics)
	if errors.Is(err, sql.ErrNoRows) {
		return cursor{}, nil
	}
	if err != nil {
		return cursor{}, fmt.Errorf("read the route's position: %w", err)
	}
	return c, nil
}

// take gives the lease to this owner and loads its state, in one transaction. If the message table
// was reset, it only repairs that.
func (l *lease) take(ctx context.Context, tx *transaction) error {
	if _, err := l.store.engine.CheckTables(ctx, tx.tx); err != nil { // a later version may have migrated them just now
		return err
	}
	c, err := readCursor(ctx, tx, readCursorSQL+forUpdate, l.claim)
	if err == nil && !c.exists {
		if err = tx.lock(ctx, lockRoutesSQL); err == nil {
			c, err = readCursor(ctx, tx, readCursorSQL+forUpdate, l.claim)
		}
	}
	if err != nil {
		return err
	}
	if c.held && c.owner != l.claim.Owner {
		return fmt.Errorf("relay %q has the lease: %w", c.owner, storage.ErrHeld)
	}
	var last int64
	if err := tx.QueryRowContext(ctx, logSQL(lastNumberSQL, l.claim.Shard)).Scan(&last); err != nil {
		return fmt.Errorf("read the last sequence number of the message table: %w", err)
	}
	if !c.exists {
		at, err := l.startState(ctx, tx, last)
		if err != nil {
			return err
		}
		c.pos, c.unsettled = at.pos, at.unsettled
		if _, err := tx.ExecContext(ctx, newCursorSQL, l.claim.Route, l.claim.Shard, at.started, at.pos, at.unsettled, jsonList(l.claim.Topics), at.topicsFrom); err != nil {
			return fmt.Errorf("create the route's position: %w", err)
		}
	}
	if c.pos > last {
		return l.repairNumbers(ctx, tx, last, c.pos)
	}
	if l.backlog, err = decodeNumbers(c.unsettled); err != nil {
		return fmt.Errorf("the saved position of route %q, shard %d, is corrupt: %w", l.claim.Route, l.claim.Shard, err)
	}
	// The cursor can have no numbers that it has not passed, unless somebody has written them by
	// hand. Those are read as new messages.
	l.backlog.Remove(math.MinInt64, 0)
	l.backlog.Remove(c.pos+1, math.MaxInt64)
	l.pos, l.readBefore, l.lastNumber = c.pos, c.pos, last
	covered, err := l.chooseTopics(ctx, tx, !c.exists)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, acquireSQL, l.claim.Owner, leaseMicros(l.claim.TTL), l.claim.Route, l.claim.Shard, jsonList(l.claim.Topics), l.claim.Alive, int64(l.claim.InboxRetention), covered.TopicsFrom, l.claim.To, l.claim.Hold, covered.Stored)
	if err == nil {
		err = tx.QueryRowContext(ctx, acquiredSQL, l.claim.Route, l.claim.Shard).Scan(&l.token, &l.deaths, &l.lastState.started, &l.lastState.topicsFrom, &l.takenAt)
	}
	if err == nil {
		err = l.markStart(ctx, tx)
	}
	if err != nil {
		return fmt.Errorf("acquire the lease: %w", err)
	}
	l.lastState.pos, l.lastState.unsettled, l.lastState.leaseTakenAt = c.pos, encodeNumbers(l.backlog), l.takenAt
	l.lastState.origin = l.origin
	if c.exists && c.topics != jsonList(l.claim.Topics) {
		l.passed = passed{c.topics, l.lastState.started, c.pos, l.backlog.Clone()}
	}
	l.closedKeys, err = loadClosedKeys(ctx, tx, &l.claim)
	return err
}

// leaseMicros returns the length of a lease in microseconds, rounded up. The database's clock ticks
// in milliseconds. The lease must not end there before it ends for its owner.
func leaseMicros(ttl time.Duration) int64 { return ttl.Microseconds() + 1000 }

// ClosedKeys returns how many parked messages kept each key closed when the lease was taken.
func (l *lease) ClosedKeys() map[string]int { return l.closedKeys }

// Deaths returns how many leases in a row before this one ended in a crash. It implements
// storage.Lease.
func (l *lease) Deaths() int { return l.deaths }

// Survived makes the next Settle reset the count of crashes to 0. It implements storage.Lease.
func (l *lease) Survived() { l.survived = true }

// Deadline returns when the lease ends, by this process's clock.
func (l *lease) Deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deadline
}

// Close gives the lease up, if no other owner has taken it.
func (l *lease) Close(ctx context.Context) error {
	err := l.store.write(ctx, l.origin, true, func(ctx context.Context, tx *transaction) error {
		l.rowDeleted = false
		n, err := sqltx.Affected(tx.ExecContext(ctx, giveLeaseUpSQL, l.claim.Route, l.claim.Shard, l.claim.Owner, l.token))
		if err == nil && n == 0 {
			_ = l.fencedError(ctx, tx) // it sets rowDeleted
		}
		return err
	})
	if l.rowDeleted {
		l.store.keepLastState(&l.claim, &l.lastState)
	}
	if _, gone := errors.AsType[OtherOrigin](err); err != nil && !gone {
		return l.store.dialect.errorf("release shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return nil
}

// write runs fn in a transaction on the lease's origin.
func (l *lease) write(ctx context.Context, fn func(context.Context, *transaction) error) error {
	return l.store.write(ctx, l.origin, false, fn)
}

// encodeNumbers returns a set as JSON: [[first,last],…].
func encodeNumbers(s numset.Set) string {
	ranges := make([][2]int64, 0, len(s.Ranges()))
	for _, r := range s.Ranges() {
		ranges = append(ranges, [2]int64{r.First, r.Last})
	}
	b, err := json.Marshal(ranges)
	if err != nil {
		panic(err) // integers always encode
	}
	return string(b)
}

func decodeNumbers(text string) (numset.Set, error) {
	var ranges [][2]int64
	if err := json.Unmarshal([]byte(text), &ranges); err != nil {
		return numset.Set{}, fmt.Errorf("decode its unsent sequence numbers: %w", err)
	}
	var s numset.Set
	for _, r := range ranges {
		s.Add(r[0], r[1])
	}
	return s, nil
}

// Recycle implements storage.Lease. The lease reuses no memory.
func (*lease) Recycle([]storage.Delivery) {}

// LimitParked implements storage.Lease.
func (l *lease) LimitParked(messages, calls int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parked.Limit(messages, calls)
}

// Fragments returns how many ranges the last settle wrote for the messages in flight.
func (l *lease) Fragments() int { return int(l.fragments.Load()) }
