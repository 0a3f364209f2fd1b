// Package verify compares what a route has sent with a consumer's inbox.
//
// The store does not record when a message was sent. So the first look notes the messages that
// count as sent and are not in the inbox: the suspects. They are missing if the consumer then
// handles none of them for a whole grace period. A consumer that still handles some is only behind.
package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	// page is how many messages one call to the store or the inbox is about.
	page = admin.MaxOperation
	// MaxSuspects bounds the memory. A suspect takes 40 bytes.
	MaxSuspects = 500_000
	// firstPause is the time before the second look. Each further pause is twice as long.
	firstPause = 250 * time.Millisecond
)

// Inbox says which of the messages a consumer has handled.
type Inbox interface {
	Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error)
}

// renamedInbox is the inbox of a renamed handler, whose records are stored under these names.
type renamedInbox struct {
	Inbox
	names []string
}

func (i renamedInbox) Handled(ctx context.Context, _ string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	all := map[uuid.UUID]time.Time{}
	for _, name := range i.names {
		handled, err := i.Inbox.Handled(ctx, name, ids)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, handled)
	}
	return all, nil
}

// Check says what to compare.
type Check struct {
	Store           admin.Store
	Inbox           Inbox
	Route, Consumer string
	// Takes reports whether the consumer takes a topic.
	Takes func(topic string) bool
	// Ignores are types that the consumer ignores. The store knows those of the route's own handler.
	Ignores []string
	// Filter selects by Key, KeyPrefix, Type, Header and Payload. Its other fields are ignored.
	Filter admin.Filter
	// Start and Until limit when the messages were enqueued. Each may be zero.
	Start, Until time.Time
	// Since leaves out messages that were both enqueued and due before it. It may be zero.
	Since time.Time
	// Remembers is how long this inbox keeps its records. 0 means the route's inbox_retention.
	Remembers time.Duration
	// Grace is how long the consumer must handle no suspect, before the suspects are missing.
	Grace time.Duration
	// MaxWait is how long to wait for a consumer that is behind.
	MaxWait time.Duration
	// Limit is how many missing messages the report names.
	Limit int
	// IncludeExpired lets a replay send messages whose Expires has passed.
	IncludeExpired bool
	// Progress is told what is being done, in a few words.
	Progress func(format string, args ...any)

	maxSuspects int // for tests; 0 means MaxSuspects
}

// Forever is the value of Check.Remembers for an inbox that deletes no record.
const Forever time.Duration = -1

// suspect is a message that counts as sent or is being replayed, and that the inbox lacks.
type suspect struct {
	seq int64
	id  uuid.UUID
	due int64 // the earliest time at which it can have been sent, in microseconds since 1970

	keyed, expired bool // set when the message is found to be missing
}

func suspectOf(m *admin.Item) suspect {
	return suspect{seq: m.Seq, id: m.ID, due: stored.EarliestSend(m.CreatedAt, m.NotBefore).UnixMicro()}
}

// batch has the suspects of one page, in the order of their numbers.
type batch struct {
	shard    int
	suspects []suspect
}

// Run is a comparison that has ended.
type Run struct {
	Report

	check     Check
	handler   adminview.Handler
	shards    []admin.ShardStatus
	batches   []batch       // after the comparison they hold the missing messages
	witnesses []suspect     // messages that the inbox had at the first look
	held      int           // the number of suspects in batches
	ahead     time.Duration // how far the store's clock is ahead of ours, at most
	// routeRemembers is how long all consumers of the route remember a message.
	routeRemembers time.Duration
}

// Compare does the check. It only reads. The error is admin.ErrNoRoute if the store does not know
// the route.
func Compare(ctx context.Context, c Check) (*Run, error) {
	began := time.Now()
	layout, err := c.Store.Layout(ctx)
	if err != nil {
		return nil, err
	}
	status, err := c.Store.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	if err != nil {
		return nil, err
	}
	route := status.Route(c.Route)
	if route == nil {
		return nil, fmt.Errorf("%w: %q (known routes: %q)", admin.ErrNoRoute, c.Route, layout.Routes)
	}
	c.Route = route.Name
	if names := layout.Inboxes[c.Route]; adminview.RunsHandler(route) && names != nil && layout.Current(c.Consumer) == c.Route {
		c.Inbox = renamedInbox{c.Inbox, names}
	}
	r := &Run{check: c, shards: route.Shards, ahead: layout.Now.Sub(began), routeRemembers: Forever}
	r.Report = Report{Route: c.Route, Consumer: c.Consumer, At: layout.Now.UTC(), Groups: []Group{}, Messages: []Message{}}
	r.handler = adminview.HandlerOf(&status, c.Route)
	r.Handler = r.handler.Exists()
	if d, ends := layout.InboxRetention[c.Route]; ends {
		r.routeRemembers = d
	}
	if c.Remembers == 0 {
		r.check.Remembers = r.routeRemembers
	}
	if c.maxSuspects == 0 {
		r.check.maxSuspects = MaxSuspects
	}
	for _, shard := range route.Shards {
		after, err := r.begin(ctx, shard, layout.Shards)
		if err != nil {
			return nil, err
		}
		if err := r.scan(ctx, shard.Shard, after, shard.Tail, func(items []admin.Item) error { return r.firstLook(ctx, shard.Shard, items) }); err != nil {
			return nil, err
		}
	}
	if err := r.await(ctx); err != nil {
		return nil, err
	}
	if err := r.askWitnesses(ctx); err != nil {
		return nil, err
	}
	return r, r.conclude(ctx)
}

// scan gives each the consumer's messages after one number and up to another, page by page.
func (r *Run) scan(ctx context.Context, shard int, after, last int64, each func([]admin.Item) error) error {
	c := &r.check
	for more := true; more && after < last; {
		s := admin.Scan{Route: c.Route, Shard: shard, After: after, Filter: admin.Filter{Key: c.Filter.Key, Type: c.Filter.Type, Since: c.Start, Until: c.Until}, Look: page, Limit: page}
		if after > 0 { // without both limits, a store can jump to Start
			s.UpTo = last
		}
		w, err := c.Store.Scan(ctx, s)
		if err != nil {
			return err
		}
		items := slices.DeleteFunc(w.Items, func(m admin.Item) bool { return m.Seq > last || !c.covers(&m) })
		if items, err = admin.New(c.Store).FilterContent(ctx, &c.Filter, items); err != nil {
			return err
		}
		if err := each(items); err != nil {
			return err
		}
		after, more = w.Last, w.More
	}
	return nil
}

// covers reports whether a message of the route is compared.
func (c *Check) covers(m *admin.Item) bool {
	return m.State != admin.Skipped && c.Takes(m.Topic) && strings.HasPrefix(m.Key, c.Filter.KeyPrefix) &&
		(c.Since.IsZero() || !stored.EarliestSend(m.CreatedAt, m.NotBefore).Before(c.Since))
}

// firstLook counts the messages of a page, and keeps the suspects.
func (r *Run) firstLook(ctx context.Context, shard int, items []admin.Item) error {
	handled, err := r.check.Inbox.Handled(ctx, r.Consumer, idsOf(items))
	if err != nil {
		return err
	}
	var suspects []suspect
	var witness *admin.Item
	for i := range items {
		m := &items[i]
		r.include(m.CreatedAt)
		switch _, ok := handled[m.ID]; {
		case ok:
			r.Handled++
			witness = m
		case r.excuse(m):
		case r.held == r.check.maxSuspects:
			r.Undecided++
			r.Full = true
		default:
			suspects = append(suspects, suspectOf(m))
			r.held++
		}
	}
	if witness != nil {
		r.witnesses = append(r.witnesses, suspectOf(witness))
	}
	if suspects != nil {
		r.batches = append(r.batches, batch{shard, slices.Clone(suspects)})
	}
	r.check.Progress("compared %d messages, %d are not in the inbox", r.Compared, r.held)
	return nil
}

// excuse reports whether there is a reason why the inbox lacks the message. If so, it counts it.
func (r *Run) excuse(m *admin.Item) bool {
	forgotten := stored.MayBeForgotten(stored.EarliestSend(m.CreatedAt, m.NotBefore), r.now(), r.check.Remembers)
	switch {
	case m.State == outbox.StateExpired, m.State == outbox.StateDiscarded:
		r.NotSent++
	case m.State == admin.NoRoute:
		r.NotSent++
		r.Unrouted++
	case m.State == outbox.StateSent && (r.handler.Ignores(m.Topic, m.Type) || slices.Contains(r.check.Ignores, m.Type)):
		r.Ignored++
	case m.Replay > 0 && !forgotten: // a replay repairs nothing until it arrives
		return false
	case m.State != outbox.StateSent && m.State != admin.Unknown:
		r.NotSent++
		r.Waiting++
	case m.State == admin.Unknown, m.Expires.Equal(stored.ErasedExpires), forgotten:
		r.Unknown++
	default:
		return false
	}
	return true
}

// now returns the latest time that the store's clock can show.
func (r *Run) now() time.Time { return time.Now().Add(r.ahead) }

// await looks the suspects up again and again. It ends when none is left, or when the consumer has
// handled none for the grace period. It gives up on a consumer that is still behind after MaxWait.
func (r *Run) await(ctx context.Context) error {
	began := time.Now()
	end := began.Add(r.check.Grace)
	for pause := firstPause; r.held > 0; pause = min(2*pause, time.Minute) {
		r.check.Progress("%d messages are not in the inbox: waiting until %s UTC for the consumer", r.held, end.UTC().Format(time.TimeOnly))
		if !backoff.Pause(ctx, min(pause, time.Until(end))) {
			return ctx.Err()
		}
		before, last := r.held, !time.Now().Before(end)
		if err := r.lookAgain(ctx); err != nil {
			return err
		}
		switch {
		case r.held == before && last:
			return nil
		case r.held == before:
		case time.Since(began) >= r.check.MaxWait:
			r.Undecided += r.held
			r.Behind, r.batches, r.held = r.held > 0, nil, 0
		default:
			end = time.Now().Add(r.check.Grace)
		}
	}
	return nil
}

// lookAgain drops the suspects that the consumer has handled by now.
func (r *Run) lookAgain(ctx context.Context) error {
	for i := range r.batches {
		b := &r.batches[i]
		handled, err := r.check.Inbox.Handled(ctx, r.Consumer, b.ids())
		if err != nil {
			return err
		}
		before := len(b.suspects)
		b.suspects = slices.DeleteFunc(b.suspects, func(s suspect) bool { _, ok := handled[s.id]; return ok })
		r.Handled += before - len(b.suspects)
		r.held -= before - len(b.suspects)
	}
	r.batches = slices.DeleteFunc(r.batches, func(b batch) bool { return len(b.suspects) == 0 })
	return nil
}

func (b *batch) ids() []uuid.UUID {
	ids := make([]uuid.UUID, len(b.suspects))
	for i, s := range b.suspects {
		ids[i] = s.id
	}
	return ids
}

// conclude reads the remaining suspects again. Those that have no excuse by now are missing,
// unless their replay is waiting.
func (r *Run) conclude(ctx context.Context) error {
	for i := range r.batches {
		b := &r.batches[i]
		unseen := make(map[int64]suspect, len(b.suspects))
		for _, s := range b.suspects {
			unseen[s.seq] = s
		}
		after, last := b.suspects[0].seq-1, b.suspects[len(b.suspects)-1].seq
		b.suspects = b.suspects[:0]
		err := r.scan(ctx, b.shard, after, last, func(items []admin.Item) error {
			for j := range items {
				m := &items[j]
				if s, ok := unseen[m.Seq]; ok && s.id == m.ID { // after a failover, the number may be another message's
					delete(unseen, m.Seq)
					switch {
					case r.excuse(m):
					case m.State != outbox.StateSent:
						r.NotSent++
						r.Replaying++
					default:
						s.keyed, s.expired = m.Key != "", !m.Expires.IsZero() && !m.Expires.After(r.now())
						b.suspects = append(b.suspects, s)
						r.miss(m, r.check.Limit)
					}
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		r.Unknown += len(unseen) // they were deleted meanwhile
		r.check.Progress("%d messages are missing so far", r.Missing)
	}
	r.sort(r.check.Limit)
	return nil
}

// LookBack is how many messages from before Check.Since are searched for those that became due after
// it. No index has that time, and the limit keeps Since fast on a store that deletes nothing.
const LookBack = 2_000_000

// begin returns the number after which the comparison of a shard begins.
func (r *Run) begin(ctx context.Context, shard admin.ShardStatus, shards int) (after int64, err error) {
	c := &r.check
	if !c.Since.After(c.Start) {
		return 0, nil
	}
	// A store that cannot jump to Since answers with its first message, so nothing is left out.
	first, err := c.Store.Scan(ctx, admin.Scan{Route: c.Route, Shard: shard.Shard, Filter: admin.Filter{Since: c.Since}, Look: 1, Limit: 1})
	if err != nil {
		return 0, err
	}
	if first.Looked == 0 {
		first.Last = shard.Tail + 1
	}
	if after = first.Last - 1 - LookBack/int64(shards); after <= 0 {
		return 0, nil
	}
	older, err := c.Store.Scan(ctx, admin.Scan{Route: c.Route, Shard: shard.Shard, UpTo: after, Look: 1, Limit: 1})
	r.LookBackExceeded = r.LookBackExceeded || older.Looked > 0
	return after, err
}

var errInboxChanged = errors.New("the inbox has lost records during the comparison: if it was restored or replaced, run verify again. " +
	"If it deletes old records, give --inbox-retention")

// askWitnesses looks the last handled message of each page up again. If the inbox has lost one, the
// count of handled messages is no longer true.
func (r *Run) askWitnesses(ctx context.Context) error {
	for some := range slices.Chunk(r.witnesses, page) {
		handled, err := r.check.Inbox.Handled(ctx, r.Consumer, (&batch{suspects: some}).ids())
		if err != nil {
			return err
		}
		for _, w := range some {
			if _, ok := handled[w.id]; !ok && !stored.MayBeForgotten(time.UnixMicro(w.due), r.now(), r.check.Remembers) {
				return errInboxChanged
			}
		}
	}
	return nil
}

func idsOf(items []admin.Item) []uuid.UUID {
	ids := make([]uuid.UUID, len(items))
	for i := range items {
		ids[i] = items[i].ID
	}
	return ids
}
