package poll

import (
	"context"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
)

// Polling continues beside the stream, because the stream pauses while the server syncs its disk. A lease with
// a backlog fills its queue and leaves the stream, so the backlog retains no write-ahead log.

const (
	// maxStreamedWithoutPoll is how long a lease may go on without a poll. It matters if the
	// stream hands over so much that the lease always has work, or never waits until the next
	// poll. A poll finds messages that the stream has failed to hand over, and it shows which
	// missing numbers are dead.
	maxStreamedWithoutPoll = 500 * time.Millisecond
	// rejoinPause is how long a lease waits before it follows the stream again. It left the
	// stream because the stream was lost, or because the lease could not keep up.
	rejoinPause = time.Second
	// maxQueuedRows and maxQueuedBytes limit what the stream has handed over and the lease has
	// not taken yet, in messages and in bytes. Above a limit the lease leaves the stream. It
	// reads pages instead, at its own pace.
	maxQueuedRows, maxQueuedBytes = 4096, 8 << 20
	// keepWALFor is how long a message without an outcome keeps the server's write-ahead
	// log. The lease already has the message, and so does the table. If the destination is
	// away for longer, nobody needs the write-ahead log for it.
	keepWALFor = time.Minute
	// messagesPerPart is how many messages share one position in the write-ahead log. The
	// server hears of that position only when all of them have an outcome.
	messagesPerPart = 500
)

// feed connects a lease to the stream. The stream hands over committed messages sooner than a
// poll, and without a statement.
//
// Nothing depends on the stream. The lease keeps the same state as without it. So the stream
// may end at any time, and the next poll finds what it did not hand over.
//
// A lease that joins the stream still polls for a while. Polls must find the messages that
// the stream had passed before. If no poll sees such a message yet, a later message of its
// key must not overtake it. So the lease has joined only when two things are true:
//   - It has read past the tail that a poll found after the lease began to follow.
//   - No number up to that tail is missing.
type feed struct {
	stream postgres.Stream // nil if there is none
	// wake holds one value when there is something to do for a lease that has joined.
	wake chan struct{}

	// Only Receive uses these fields.
	subscription   *subscription // nil if the lease does not follow the stream
	followingSince time.Time
	joinTail       int64 // found by the first poll after followingSince; -1 until then
	joined         bool  // the stream feeds the lease, see above
	polledTail     int64 // found by the last poll that concerned the lease
	rejoinAfter    time.Time
	takenAt        time.Time // when the lease last took messages; the first after a poll never wait for another
	mustPoll       bool      // now, see maxStreamedWithoutPoll

	// The lock of the lease guards parts. They are in the order of the write-ahead log.
	parts []streamedPart
}

// streamedPart describes messages that the stream has handed over. The lease has handed them
// out, after they came by the stream or by a poll.
type streamedPart struct {
	from       postgres.LSN // the stream handed over everything before it earlier
	streamedAt time.Time
	numbers    numset.Set
}

// subscription is the lease's postgres.Follower. It holds what the stream has handed over and
// the lease has not taken yet.
type subscription struct {
	lease   *lease
	leave   func() // ends the subscription
	checked bool   // see mayPassOver

	// mu guards the fields of this block.
	mu          sync.Mutex
	lost        bool // the stream is lost, or the lease could not keep up
	queue       []batch
	queuedRows  int
	queuedBytes int
}

// batch holds the arguments of one call to Committed.
type batch struct {
	rows       []storage.Delivery
	from       postgres.LSN
	streamedAt time.Time
	xidLimit   uint64
}

// Committed queues the rows and wakes the lease. It implements postgres.Follower.
func (s *subscription) Committed(rows []storage.Delivery, from postgres.LSN, next uint64, late time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lost {
		return
	}
	for i := range rows {
		s.queuedBytes += postgres.MessageSize(&rows[i].Message)
	}
	s.queuedRows += len(rows)
	s.queue = append(s.queue, batch{rows, from, time.Now(), next})
	if s.queuedRows > maxQueuedRows || s.queuedBytes > maxQueuedBytes {
		s.markLost()
	}
	s.lease.watch.recordStreamed(late)
	s.lease.wakeUp()
}

// Origin returns where the lease's numbers come from. A stream from another server must not feed
// the lease. See postgres.Follower.
func (s *subscription) Origin() int64 { return s.lease.cursor.Origin }

// Lost makes the lease leave the stream. It implements postgres.Follower.
func (s *subscription) Lost() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markLost()
	s.lease.wakeUp()
}

// markLost deletes the queue and marks the stream as lost. The caller holds mu.
func (s *subscription) markLost() {
	s.lost = true
	s.queue, s.queuedRows, s.queuedBytes = nil, 0, 0
}

// Settled returns the position up to which the lease needs no write-ahead log. It implements
// postgres.Follower.
func (s *subscription) Settled() (upTo postgres.LSN, all bool) {
	l := s.lease
	l.mu.Lock() // guards parts; always locked before s.mu
	defer l.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	since := time.Now().Add(-keepWALFor)
	for len(l.feed.parts) > 0 && (l.feed.parts[0].streamedAt.Before(since) || !l.inFlight.Overlaps(&l.feed.parts[0].numbers)) {
		l.feed.parts = l.feed.parts[1:]
	}
	if len(l.feed.parts) > 0 {
		return l.feed.parts[0].from, false
	}
	for i := range s.queue {
		if !s.queue[i].streamedAt.Before(since) {
			return s.queue[i].from, false
		}
	}
	return 0, true
}

// take empties the queue and returns it.
func (s *subscription) take() (queue []batch, lost bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, lost = s.queue, s.lost
	s.queue, s.queuedRows, s.queuedBytes = nil, 0, 0
	return queue, lost
}

// state reports what take would return.
func (s *subscription) state() (some, lost bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queue) > 0, s.lost
}

// wakeUp wakes the lease if it waits and the stream feeds it.
func (l *lease) wakeUp() {
	select {
	case l.feed.wake <- struct{}{}:
	default:
	}
}

// woken returns the channel that wakes the lease before a poll does. It returns nil if the
// stream does not feed the lease.
func (l *lease) woken() <-chan struct{} {
	if !l.feed.joined || l.feed.mustPoll {
		return nil
	}
	return l.feed.wake
}

// mayFollow reports whether it is time to follow the stream.
func (l *lease) mayFollow(now time.Time) bool {
	f := &l.feed
	return !l.finite && f.stream != nil && f.subscription == nil && now.After(f.rejoinAfter) && f.stream.Live()
}

// follow takes the next step towards joining the stream. Receive calls it when polls have
// nothing more to read.
func (l *lease) follow() {
	f := &l.feed
	switch {
	case f.joined:
	case f.subscription != nil:
		if _, lost := f.subscription.state(); lost {
			l.unfollow()
			return
		}
		l.mu.Lock()
		f.joined = f.joinTail >= 0 && l.pos >= f.joinTail && !l.gaps.anyUpTo(f.joinTail)
		l.mu.Unlock()
	case l.mayFollow(time.Now()):
		f.subscription = &subscription{lease: l}
		f.joinTail = -1
		f.subscription.leave = f.stream.Follow(l.reader.shard, f.subscription)
		f.followingSince = time.Now()
	}
}

// setJoinTail stores the tail of the first poll after the lease began to follow.
func (l *lease) setJoinTail(r shardResult) {
	if f := &l.feed; f.subscription != nil && f.joinTail < 0 && r.began.After(f.followingSince) {
		f.joinTail = r.tail
	}
}

// overdue takes the tail that a poll has found, and returns the number up to which the lease must
// look for messages itself. A busy stream gets until the next poll to bring the newest ones. They
// are mostly still committing, and the stream's messages would wait for the read.
func (l *lease) overdue(tail int64) int64 {
	f := &l.feed
	before := f.polledTail
	f.polledTail = tail
	if f.joined && time.Now().Before(l.watch.streamSilentAt()) {
		return min(before, tail)
	}
	return tail
}

// needsPollToJoin reports whether the lease needs this poll in order to join.
func (l *lease) needsPollToJoin(r shardResult) bool {
	f := &l.feed
	return f.subscription != nil && !f.joined && (f.joinTail >= 0 || r.began.After(f.followingSince))
}

// unfollow leaves the stream, and the lease reads by polling again. Polls find what the lease
// had not taken yet: those numbers are missing or above the position.
func (l *lease) unfollow() {
	f := &l.feed
	if f.subscription == nil {
		return
	}
	f.subscription.leave()
	f.subscription, f.joined = nil, false
	f.rejoinAfter = time.Now().Add(rejoinPause)
	l.mu.Lock()
	defer l.mu.Unlock()
	f.parts = nil
}

// hasStreamed reports whether the stream has handed over something, or is lost.
func (l *lease) hasStreamed() bool {
	if !l.feed.joined {
		return false
	}
	some, lost := l.feed.subscription.state()
	return some || lost
}

// takeStreamed hands out what the stream has handed over. It skips the messages that a poll has
// found meanwhile, since their numbers are not missing any more.
func (l *lease) takeStreamed(ctx context.Context) error {
	f := &l.feed
	f.takenAt = time.Now()
	queue, lost := f.subscription.take()
	if lost {
		l.unfollow()
		return nil
	}
	if err := l.mayPassOver(ctx, queue); err != nil {
		return err
	}
	if l.streamShowsReuse(queue) {
		if err := l.cursor.CheckReuse(ctx); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.gaps.dropEmpty()
	for _, b := range queue {
		rows := b.rows[:0]
		var numbers numset.Set
		for i := range b.rows {
			seq := b.rows[i].Seq
			switch {
			case seq <= 0 || seq >= postgres.FarNumber:
				continue // somebody has chosen this number by hand
			case seq > l.pos:
				l.gaps.addStreamed(l.pos+1, seq-1)
				l.pos = seq
			case !l.gaps.remove(seq):
				if l.inFlight.Has(seq) { // a poll was faster; the write-ahead log is kept anyway
					numbers.Add(seq, seq)
				}
				continue
			}
			numbers.Add(seq, seq)
			rows = append(rows, b.rows[i])
		}
		clear(b.rows[len(rows):])
		if len(rows) > 0 {
			l.seenXid = max(l.seenXid, b.xidLimit)
			l.handOut(rows, nil)
		}
		if planted.Is(planted.ConfirmedEarly) {
			l.inFlight = inflight.Numbers{}
		}
		if !numbers.Empty() {
			f.addPart(b, numbers)
		}
	}
	return nil
}

// mayPassOver checks that the lease is not outdated, before it first passes over a message of this
// subscription to the stream. Once is enough: a later change of topics ends the subscription.
func (l *lease) mayPassOver(ctx context.Context, queue []batch) error {
	s := l.feed.subscription
	for _, b := range queue {
		for i := 0; i < len(b.rows) && !s.checked; i++ {
			if s.checked = !l.match(b.rows[i].Message.Topic); s.checked {
				_, err := l.readChecked(ctx, nil, numset.Range{First: 1}, 0, false)
				return err
			}
		}
	}
	return nil
}

// addPart records the messages of a batch. The caller holds the lease's lock.
func (f *feed) addPart(b batch, numbers numset.Set) {
	if last := len(f.parts) - 1; last >= 0 && f.parts[last].numbers.Len() < messagesPerPart {
		for _, r := range numbers.Ranges() {
			f.parts[last].numbers.Add(r.First, r.Last)
		}
		return
	}
	f.parts = append(f.parts, streamedPart{b.from, b.streamedAt, numbers})
}
