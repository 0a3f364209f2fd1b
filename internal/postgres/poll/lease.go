package poll

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/dueorder"
	"github.com/postrider/postrider/internal/storage/inflight"
)

const (
	// lookForParkedEvery is the longest time that a lease takes to notice an operator's change
	// to a parked message.
	lookForParkedEvery = time.Second
	// defaultParkedLimit applies without LimitParked. Each read sends the numbers in flight to the server.
	defaultParkedLimit = 2000
	// maxParkedWithoutPoll is how long a lease may read parked messages without polling for new
	// ones. It matters when parked messages are due all the time.
	maxParkedWithoutPoll = 50 * time.Millisecond
	// inspectEvery is the pause between two checks for changes that somebody has made to the
	// message table by hand. The next poll already notices what ALTER SEQUENCE changes.
	inspectEvery = 10 * time.Second
	// quietInspectionDelay lengthens that pause in a long silence, in which no message can be missed.
	quietInspectionDelay = 5 * time.Minute
	// healEvery is the pause between two searches for blocked keys with nothing in their way.
	// Somebody may have deleted parked rows by hand.
	healEvery = time.Minute
	// maxNumber is the largest number that a lease reads. With the largest int64, the next
	// number and the length of a range would overflow.
	maxNumber = math.MaxInt64 - 1
)

// lease reads one shard of one route. storage.Lease says which calls may run at the same time.
type lease struct {
	store    *Store
	watch    *watch
	match    func(string) bool
	cursor   *postgres.Cursor
	reader   *reader
	reloader *reader // only Reload uses it
	logTable string
	takenAt  time.Time
	adopted  *adopted.Table // the table whose status column Settle writes, or nil
	hold     bool           // see storage.Claim

	fragments atomic.Int64 // see Fragments

	// Only Receive uses these fields.
	ready           []storage.Delivery // read, but not handed out yet
	queue           *dueorder.Queue    // orders new and scheduled messages before they are ready
	parkedNext      bool               // other parked messages get a turn, after scheduled ones or a step of a pass
	pass            *pass              // a search for many missing numbers; nil if none is running
	tail            int64              // the highest number that is known to be drawn
	stride          inflight.Stride    // how many rows to read for each message of the route
	nextParked      time.Time          // when to read parked messages again
	newMessagesNext bool               // since parked ones had their turn
	lastPoll        time.Time          // when the latest poll began that looked for new numbers
	noneDueSoon     bool               // nothing is parked that comes due before nextParked
	nextInspection  time.Time          // see checkLog
	// restoredSeq is a number whose row came with a restored dump. So the id of its transaction
	// proves nothing.
	restoredSeq      int64
	nextHeal         time.Time // see healEvery
	healedUpTo       string    // the next such search starts after this key
	lastWritersCheck time.Time // see checkWriters
	foundWriter      bool      // in that check
	// finite is true in a single run. The lease then polls only once, and reads up to that tail.
	finite, polled bool
	begun          bool // Receive was called

	// The watch uses these fields, under its lock. While the lease waits, the watch also uses
	// the fields of Receive.
	notices     chan notice // wakes the lease; holds one notice, and is empty while the lease waits
	leads       bool        // this lease polls for all leases that wait
	pollsBefore int64       // watch.polls when the lease began to wait

	// mu guards the fields below.
	mu       sync.Mutex
	deadline time.Time
	pos      int64            // the reading position: every number up to it was read or is in gaps
	inFlight inflight.Numbers // numbers in the message table
	gaps     gaps
	parked   inflight.Parked
	bounds   bounds
	// seenXid is greater than the id of every transaction whose numbers count as done.
	//
	// It rises only after a statement that found messages, or after a poll that found the
	// sequence in order. A settle does not raise it: the sequence may have been set back
	// since, and later transactions may have drawn old numbers.
	seenXid uint64
	feed    feed // some of its fields belong to Receive
	// parkedVersion counts the begins and the ends of settles that change which parked
	// messages are in flight. It is odd while such a settle is running.
	parkedVersion int
	readParkedNow bool // not only at nextParked
	// watchedUntil replaces an earlier nextParked while noneDueSoon is true. The watch has found nothing due.
	watchedUntil time.Time
}

func newLease(s *Store, w *watch, claim storage.Claim, match func(string) bool, c *postgres.Cursor) *lease {
	l := &lease{
		store: s, watch: w, match: cachingMatch(match), cursor: c,
		reader:   newReader(s.cfg.Pool, s.cfg.Schema, claim.Route, claim.Shard, c.Token()),
		logTable: s.cfg.Schema.Log(claim.Shard),
		takenAt:  time.Now(),
		pos:      c.Pos,
		deadline: c.Deadline(),
		hold:     claim.Hold,
		notices:  make(chan notice, 1),
		feed:     feed{stream: s.cfg.Stream, wake: make(chan struct{}, 1)},
	}
	l.queue = l.newQueue()
	l.parked.Limit(defaultParkedLimit, 1)
	if now := time.Now(); !c.AnyParked {
		l.nextParked = now.Add(lookForParkedEvery)
		l.noneDueSoon = true
		l.nextHeal = s.pauses.nextCheck(claim.Shard, now, healEvery)
	}
	// Unsettled numbers count as missing until they are read again.
	for _, id := range slices.Sorted(maps.Keys(c.Gaps)) {
		l.gaps.load(id, c.Gaps[id])
	}
	l.gaps.add(c.Unsettled, nil)
	w.add(l)
	return l
}

// ClosedKeys returns the keys that parked messages blocked when the lease was taken, with the
// number of these messages. It implements storage.Lease.
func (l *lease) ClosedKeys() map[string]int { return l.cursor.Closed }

// Deaths returns how many leases in a row ended in a crash. It implements storage.Lease.
func (l *lease) Deaths() int { return l.cursor.Deaths() }

// Survived makes the next settle reset the count of crashes. It implements
// storage.Lease.
func (l *lease) Survived() { l.cursor.Survived() }

// Passed returns what the route had passed before its topics were changed. It implements
// storage.Lease.
func (l *lease) Passed(ctx context.Context) (storage.Passed, error) { return l.cursor.Passed(ctx) }

// Deadline returns when the lease ends unless it is renewed, by this process's clock. It
// implements storage.Lease.
func (l *lease) Deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deadline
}

// Close gives the lease up, so that another relay can take it at once. It implements
// storage.Lease.
func (l *lease) Close(ctx context.Context) error {
	l.unfollow()
	l.watch.remove(l)
	err := l.cursor.Close(ctx)
	l.store.remember(l.routeShard(), l.cursor.Stood())
	return err
}

func (l *lease) routeShard() postgres.RouteShard {
	return postgres.RouteShard{Route: l.reader.route, Shard: l.reader.shard}
}

// checkTail returns an error if the sequence is behind the reading position. New messages
// would then get numbers that already count as done.
func (l *lease) checkTail(ctx context.Context) error {
	shard := l.reader.shard
	tails, err := postgres.Tails(ctx, l.cursor.DB(), l.store.cfg.Schema, []int{shard})
	if err != nil {
		return err
	}
	l.mu.Lock()
	pos := l.pos
	l.mu.Unlock()
	if tail := tails[shard]; tail < pos {
		return fmt.Errorf("the sequence of shard %d is at %d, but the relay has read up to %d, so it would skip new messages: the relay reads its state again", shard, tail, pos)
	}
	return nil
}

// Receive returns the next messages, at most max. It first returns rows that it has read
// already, and then looks for missing numbers. After that it alternates between parked and
// new messages. So messages that fail again and again do not delay the others. Scheduled
// messages count as new ones, and the queue gives them their place.
func (l *lease) Receive(ctx context.Context, max int) ([]storage.Delivery, error) {
	l.finite = contract.IsSingleRun(ctx)
	if l.finite {
		l.queue.StopAt(l.cursor.TakenAt())
	}
	if !l.begun {
		l.begun = true
		l.skipFirstPoll(time.Now())
	}
	for {
		if len(l.ready) > 0 {
			n := min(max, len(l.ready))
			out := l.ready[:n:n]
			l.ready = l.ready[n:]
			l.store.pauses.noteMessages() // parked messages count, too
			return out, nil
		}
		var err error
		switch {
		case l.parkedNext:
			if l.parkedNext = false; l.queue.Ready() && l.parkedDue() {
				err = l.readParked(ctx, max)
			}
		case l.queue.Ready():
			err = l.takeOrdered(ctx, max)
		case l.pass != nil:
			err = l.stepPass(ctx)
		case l.needsFirstPass():
			l.startPass()
		case l.finite && !l.polled:
			err = l.wait(ctx, max)
			l.polled = err == nil
		case !l.finite && l.newMessagesNext && !l.hasStreamed() && time.Since(l.lastPoll) > maxParkedWithoutPoll:
			err = l.wait(ctx, max)
		case l.feed.joined && l.feed.takenAt.After(l.lastPoll) && time.Since(l.lastPoll) > maxStreamedWithoutPoll:
			err = l.pollNow(ctx, max)
		case l.parkedDue() && !(l.newMessagesNext && (l.hasUnread() || l.hasStreamed() || l.queue.Due())):
			err = l.readParked(ctx, max)
			l.newMessagesNext = len(l.ready) > 0
		case l.hasStreamed():
			l.newMessagesNext = false
			err = l.takeStreamed(ctx)
		case l.hasUnread():
			l.newMessagesNext = false
			err = l.readPage(ctx, max)
		case l.queue.Due():
			l.newMessagesNext = false
			err = l.catchUp(ctx, max)
		case l.finite:
			return nil, nil
		default:
			err = l.wait(ctx, max)
		}
		if err != nil {
			return nil, err
		}
	}
}

// pollNow waits for the next poll, whatever it finds.
func (l *lease) pollNow(ctx context.Context, max int) error {
	l.feed.mustPoll = true
	defer func() { l.feed.mustPoll = false }()
	return l.wait(ctx, max)
}

// wait blocks until a poll concerns the lease, or until the stream has something for it.
// After a poll it looks for missing numbers.
func (l *lease) wait(ctx context.Context, max int) error {
	l.follow()
	l.wakeForScheduled()
	result, err := l.watch.waitForPoll(ctx, l)
	if errors.Is(err, errWoken) {
		return nil
	}
	if err != nil {
		return err
	}
	l.setJoinTail(result)
	if err := l.checkLog(ctx, result); err != nil {
		return err
	}
	tail := l.overdue(result.tail)
	l.mu.Lock()
	missing := !l.gaps.empty() && (tail == result.tail || l.gaps.anyUpTo(tail))
	behind := result.tail < l.pos
	l.mu.Unlock()
	if behind {
		// Only a tail that is read now can show that numbers are gone. The page is read
		// first, because its error may tell why they are gone.
		if err := l.readPage(ctx, max); err != nil {
			return err
		}
		return l.checkTail(ctx)
	}
	l.tail = min(tail, maxNumber)
	if missing {
		if err := l.checkWriters(ctx, checkWritersEvery); err != nil {
			return err
		}
	}
	if missing || result.markMissing {
		return l.readPage(ctx, max)
	}
	return nil
}

// concerned reports whether the poll gives the waiting lease something to do. fresh is true
// if the poll began after the lease had begun to wait. Only then is the tail of the poll at
// least as new as what the lease has read.
func (l *lease) concerned(r shardResult, fresh bool, now time.Time) bool {
	if r.began.Before(l.takenAt) { // the server may have crashed since, which does not change the origin
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.tail >= l.pos {
		if r.origin == l.cursor.Origin {
			l.bounds.confirm(r.began)
			l.seenXid = max(l.seenXid, r.xmax)
		}
	} else if !fresh {
		return false
	}
	l.lastPoll = r.began
	awaitsAnyPoll := l.feed.mustPoll || l.finite
	return (awaitsAnyPoll && fresh) || l.mustLookAtLog(r) || l.hasWorkDue(now) || l.hasStepToJoin(r, now)
}

// mustLookAtLog reports whether the poll leaves something to read or to check in the message
// table. The caller holds mu.
func (l *lease) mustLookAtLog(r shardResult) bool {
	tailDiffers := r.tail != l.pos
	mayHaveCrashed := r.markMissing
	originChanged := r.origin != l.cursor.Origin
	return tailDiffers || mayHaveCrashed || originChanged || !l.gaps.empty()
}

// hasWorkDue reports whether it is time for checkLog, or for the parked messages. The caller
// holds mu.
func (l *lease) hasWorkDue(now time.Time) bool {
	return (now.After(l.nextCheck()) && !l.checksPostponed()) || l.parkedDueAt(now)
}

// hasStepToJoin reports whether the lease can take a step towards joining the stream.
func (l *lease) hasStepToJoin(r shardResult, now time.Time) bool {
	return l.mayFollow(now) || l.needsPollToJoin(r)
}

// needsPollAt returns the time until which the lease needs no poll, unless it is woken. Zero
// means that it needs one now. The watch calls needsPollAt while the lease waits.
func (l *lease) needsPollAt() time.Time {
	if !l.feed.joined || l.feed.mustPoll {
		return time.Time{}
	}
	l.mu.Lock()
	readParkedNow := l.readParkedNow
	l.mu.Unlock()
	if readParkedNow {
		return time.Time{}
	}
	if l.noneDueSoon {
		return l.nextCheck() // until then the watch looks for parked messages
	}
	return l.nextParked
}

// hasUnread reports whether the sequence has given out numbers that the lease has not read.
func (l *lease) hasUnread() bool { return l.isBehind(l.tail) }

func (l *lease) isBehind(tail int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pos < tail
}
