package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/postrider/postrider/internal/storage/stored"
)

// TailReader reads the ends of the shards, so that Newest works even if Status fails.
type TailReader interface {
	// Tails returns the highest sequence number in use in each shard. shards is the number of
	// shards.
	Tails(ctx context.Context, shards int) (map[int]int64, error)
}

// NewestQuery asks for one page of a search that starts with the newest messages.
type NewestQuery struct {
	// Filter selects the messages. It must not have IDs, Places or the state Timer.
	Filter Filter
	// From is NewestPage.Next of the previous page. The default is nil: the first page.
	From []Place
	// Limit works as in Query. A page has all routes of its last message, so it may be a little longer.
	Limit int
	// ByMessage makes Limit and Looked count a message once, and not once for each route.
	ByMessage bool
	// Progress is called periodically with what was found so far. It may be nil.
	Progress func(NewestPage)
}

// NewestPage is the answer to a NewestQuery.
type NewestPage struct {
	Messages []Item
	// Next has the highest sequence number of each shard that is still to be searched, and last the
	// number of shards, under countOfShards. It is nil on the last page.
	Next []Place
	// Looked is the number of messages that Newest has examined. A page ends at about DefaultLook,
	// counted as in Query.Look.
	Looked int
}

// countOfShards is not a shard. With the number of shards, a search can continue after a reshard.
const countOfShards = math.MaxUint16

// Newest is like List, but begins with the newest messages of all routes. Each shard is in order, and
// so is each page. But a page may have a message of a quiet shard that is older than some on the next
// page. For parked and pending messages List is much faster, because it has an index.
func (a *Admin) Newest(ctx context.Context, q NewestQuery) (NewestPage, error) {
	shards, layout, routes, err := a.beginSearch(ctx, &q)
	if err != nil {
		return NewestPage{}, err
	}
	limit, looked := pageSize(q.Limit), 0
	for {
		work := 0
		for i := range shards {
			n, err := a.searchBack(ctx, &shards[i], routes, &q)
			if err != nil {
				return NewestPage{}, err
			}
			looked, work = looked+n, work+shards[i].work
		}
		page, full := mergeShards(slices.Clone(shards), limit, q.ByMessage)
		if page.Next != nil {
			page.Next = append(page.Next, Place{countOfShards, int64(layout.Shards)})
		}
		if page.Looked = looked; full || page.Next == nil || looked+work >= DefaultLook {
			return page, nil
		}
		if q.Progress != nil {
			q.Progress(page)
		}
	}
}

// shardSearch is the state of a search in one shard.
type shardSearch struct {
	Place        // the highest number that is still to be searched
	low   int64  // no message up to this number fits
	step  int64  // how many numbers the next window has
	work  int    // the work so far that Looked does not count
	found []Item // the highest number first
}

func (a *Admin) beginSearch(ctx context.Context, q *NewestQuery) (shards []shardSearch, layout Layout, routes []string, err error) {
	f := q.Filter
	if len(f.IDs)+len(f.Places) > 0 {
		return nil, layout, nil, errors.New("a search for the newest messages cannot name messages")
	}
	if f.selectsTimers() {
		return nil, layout, nil, errors.New("a search for the newest messages cannot select timers: use List")
	}
	if err := f.Validate(); err != nil {
		return nil, layout, nil, err
	}
	layout, routes, err = a.routesOf(ctx, &f)
	if err != nil {
		return nil, layout, nil, err
	}
	tails, err := a.store.Tails(ctx, layout.Shards)
	if err != nil {
		return nil, layout, nil, err
	}
	from := map[int]int64{countOfShards: int64(layout.Shards)}
	for _, p := range q.From {
		from[p.Shard] = p.Seq
	}
	for shard, tail := range tails {
		if q.From != nil {
			// A shard that a reshard has added since the previous page continues where its parent does.
			next, unfinished := from[int(int64(shard)%from[countOfShards])]
			if !unfinished {
				continue
			}
			tail = min(tail, next)
		}
		if f.Key != nil && *f.Key != "" && shard != stored.Shard(*f.Key, layout.Shards) {
			continue
		}
		s := shardSearch{Place: Place{shard, tail}, low: tail, step: int64(pageSize(q.Limit))}
		for _, route := range routes { // where would List begin?
			w, err := a.scanStore(ctx, Scan{Route: route, Shard: shard, Filter: f, Look: 1, Limit: 1})
			if err != nil {
				return nil, layout, nil, err
			}
			if w.Looked > 0 {
				s.low = min(s.low, w.Last-1)
			}
		}
		shards = append(shards, s)
	}
	slices.SortFunc(shards, func(a, b shardSearch) int { return cmp.Compare(a.Shard, b.Shard) })
	return shards, layout, routes, nil
}

// searchBack searches the next window of a shard. Windows grow, and without a limit where old messages
// were deleted. If a window then has too many messages, the next call tries a smaller one.
func (a *Admin) searchBack(ctx context.Context, s *shardSearch, routes []string, q *NewestQuery) (looked int, err error) {
	if s.Seq <= s.low {
		return 0, nil
	}
	after, most := max(s.Seq-s.step, s.low), 0
	var found []Item
	heads := q.Filter // the contents are read afterwards, once for all routes
	heads.Header, heads.Payload = "", ""
	for _, route := range routes {
		w, err := a.scan(ctx, Scan{Route: route, Shard: s.Shard, After: after, UpTo: s.Seq, Filter: heads, Look: window, Limit: window})
		if err != nil || w.More && w.Last < s.Seq {
			s.step = max(s.step/4, 1)
			return looked + w.Looked, err
		}
		found, looked, most = append(found, w.Items...), looked+w.Looked, max(most, w.Looked)
	}
	slices.SortStableFunc(found, func(a, b Item) int { return cmp.Compare(b.Seq, a.Seq) })
	read, err := a.sift(ctx, &q.Filter, found, len(found))
	if len(read.unread) > 0 {
		after = read.unread[0].Seq
		s.step = s.Seq - after
	} else if most <= window/2 {
		s.step *= 2
	}
	s.found, s.Seq, s.work = append(s.found, read.kept...), after, s.work+read.work
	if looked -= len(read.unread); q.ByMessage { // the other routes are work all the same
		most -= len(slices.CompactFunc(read.unread, func(a, b Item) bool { return a.Seq == b.Seq }))
		s.work, looked = s.work+looked-most, most
	}
	return looked, err
}

// mergeShards takes the newest messages that were found. It changes shards.
func mergeShards(shards []shardSearch, limit int, byMessage bool) (page NewestPage, full bool) {
	page.Messages = []Item{}
	for taken := 1; !full; taken++ {
		var newest *shardSearch
		for i, s := range shards {
			if len(s.found) > 0 && (newest == nil || s.found[0].CreatedAt.After(newest.found[0].CreatedAt)) {
				newest = &shards[i]
			}
		}
		if newest == nil {
			break
		}
		for seq := newest.found[0].Seq; len(newest.found) > 0 && newest.found[0].Seq == seq; newest.found = newest.found[1:] {
			page.Messages = append(page.Messages, newest.found[0])
		}
		full = taken >= limit || !byMessage && len(page.Messages) >= limit
	}
	for _, s := range shards {
		if len(s.found) > 0 {
			page.Next = append(page.Next, s.found[0].Place)
		} else if s.Seq > s.low {
			page.Next = append(page.Next, s.Place)
		}
	}
	return page, full
}
