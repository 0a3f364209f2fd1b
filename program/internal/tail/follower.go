package tail

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/display"
)

const (
	pollPause  = 200 * time.Millisecond
	retryPause = time.Second
	// roundTimeout ends a round on a server that does not answer.
	roundTimeout = time.Minute
	// layoutEvery is how soon a reshard is noticed.
	layoutEvery = 5 * time.Second
	// roundBytes is about how much a round holds in memory. Each shard may add one message to that.
	roundBytes = 32 << 20
)

// Follower shows each new message once, after its transaction has committed.
type Follower struct {
	Source Source
	// Layout returns the number of shards. Its error also tells whether the tables are still usable.
	Layout func(context.Context) (admin.Layout, error)
	// Since is the time of the oldest message to show. If it is zero, only new messages are shown.
	Since time.Time
	Fits  func(Head) bool
	// Fatal reports whether trying again cannot help.
	Fatal func(error) bool
	// Show and Say may block: no transaction is open meanwhile. An error of Show ends Run.
	Show func(*outbox.Message) error
	Say  func(text string)

	count     int // of shards
	countedAt time.Time
	shards    []*shard
}

// round is the result of one Source.Read. It is valid even if that ended with an error.
type round struct {
	messages [][]outbox.Message // by shard
	missed   int64              // numbers that are missing where retention has been
	reused   bool
	more     bool
}

var errOtherTables = errors.New("the number of shards has changed, so some messages were not shown: run the command again")

// Run returns nil when ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	trouble, ready, unsure := "", false, true
	for {
		r, err := f.read(ctx, unsure)
		unsure = err != nil || r.reused
		if err == nil && (trouble != "" || !ready) {
			f.Say("waiting for messages")
			trouble, ready = "", true
		}
		if err := f.print(&r); err != nil {
			return err
		}
		pause := pollPause
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil && r.more:
			continue
		case err == nil:
		case errors.Is(err, errOtherTables) || f.Fatal(err):
			return err
		default:
			if text := display.Error(err); text != trouble {
				f.Say("cannot read the database, trying again every second: " + text)
				trouble = text
			}
			pause = retryPause
		}
		if !backoff.Pause(ctx, pause) {
			return nil
		}
	}
}

// read does one round. If unsure is true, it first checks the tables.
func (f *Follower) read(ctx context.Context, unsure bool) (round, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	if unsure || time.Since(f.countedAt) > layoutEvery {
		layout, err := f.Layout(ctx)
		if err != nil {
			return round{}, err
		}
		if f.count != 0 && f.count != layout.Shards {
			return round{}, errOtherTables
		}
		f.count, f.countedAt = layout.Shards, time.Now()
	}
	got := round{messages: make([][]outbox.Message, f.count)}
	err := f.Source.Read(ctx, func(r Reader) error {
		view, err := r.Look(ctx, f.count)
		if err != nil {
			return err
		}
		for len(f.shards) < f.count {
			s, err := begin(ctx, r, view, len(f.shards), f.Since)
			if err != nil {
				return err
			}
			f.shards = append(f.shards, s)
		}
		for _, s := range f.shards {
			got.reused = s.advance(view) || got.reused
		}
		for _, s := range f.shards {
			if err := s.read(ctx, r, f.Fits, roundBytes/f.count, &got); err != nil {
				return err
			}
		}
		return nil
	})
	return got, err
}

// print shows the messages of a round. It merges the shards by time, and keeps the order of each.
func (f *Follower) print(r *round) error {
	if r.reused {
		f.Say("the database has restarted, failed over or been restored: checking the newest messages again")
	}
	if r.missed > 0 {
		f.Say(fmt.Sprintf("up to %s cannot be shown: retention has deleted them before they were read", phrase.Count(int(r.missed), "message")))
	}
	for {
		var first *[]outbox.Message
		for i, rest := range r.messages {
			if len(rest) > 0 && (first == nil || rest[0].CreatedAt.Before((*first)[0].CreatedAt)) {
				first = &r.messages[i]
			}
		}
		if first == nil {
			return nil
		}
		if err := f.Show(&(*first)[0]); err != nil {
			return err
		}
		*first = (*first)[1:]
	}
}

const (
	// Window is how many numbers of a shard are checked below its end: at the start for open
	// transactions, and after a failover for numbers that were used again.
	Window = 10_000
	// page is how many messages of a shard one round looks at.
	page = 1000
)

// shard is the position in one message table.
type shard struct {
	index  int
	origin int64
	known  int64      // the highest number in use
	open   numset.Set // numbers up to known whose message was not seen, and may still come
	old    int64      // up to this number, a missing message may have been deleted long ago

	floor int64               // seen is complete above this number
	seen  map[int64]uuid.UUID // the messages that were seen, by number

	final   int64 // the transactions that have drawn numbers up to this one have ended
	waiting int64 // final will get this value when all transactions below horizon have ended
	horizon int64
}

// begin returns a position at the end of the table, or before the messages since a time.
func begin(ctx context.Context, r Reader, v View, index int, since time.Time) (*shard, error) {
	tail := v.Tails[index]
	s := &shard{index: index, origin: v.Origins[index], known: tail, old: tail, floor: max(tail-Window, 0), seen: map[int64]uuid.UUID{}}
	if !since.IsZero() {
		before, err := lastBefore(ctx, r, index, tail, since)
		s.floor = max(before-Window, 0) // times are only roughly in the order of numbers
		s.open.Add(s.floor+1, tail)
		return s, err
	}
	s.open.Add(s.floor+1, tail)
	heads, err := r.Heads(ctx, index, s.open.Ranges(), Window)
	for _, h := range heads {
		s.saw(h)
	}
	return s, err
}

// lastBefore searches for the number of the last message that is older than since.
func lastBefore(ctx context.Context, r Reader, index int, high int64, since time.Time) (low int64, err error) {
	for low < high {
		middle := low + (high-low+1)/2
		heads, err := r.Heads(ctx, index, []numset.Range{{First: middle, Last: high}}, 1)
		if err != nil {
			return 0, err
		}
		if len(heads) > 0 && heads[0].CreatedAt.Before(since) {
			low = heads[0].Seq
		} else {
			high = middle - 1
		}
	}
	return low, nil
}

func (s *shard) saw(h Head) {
	s.open.Remove(h.Seq, h.Seq)
	s.seen[h.Seq] = h.ID
	if len(s.seen) > 2*Window {
		s.floor = max(s.floor, slices.Max(slices.Collect(maps.Keys(s.seen)))-Window)
		maps.DeleteFunc(s.seen, func(seq int64, _ uuid.UUID) bool { return seq <= s.floor })
	}
}

// advance takes a new view. It reports whether numbers may have been used again.
func (s *shard) advance(v View) (reused bool) {
	tail := v.Tails[s.index]
	if reused = v.Origins[s.index] != s.origin || tail < s.known; reused {
		s.open.Remove(tail+1, math.MaxInt64-1)
		s.origin, s.old, s.known = v.Origins[s.index], min(s.known, tail), min(s.floor, tail)
		s.floor, s.final, s.waiting, s.horizon = s.known, 0, 0, 0
	}
	s.open.Add(s.known+1, tail)
	s.known = tail
	if v.Oldest >= s.horizon {
		s.final, s.waiting, s.horizon = s.waiting, tail, v.Horizon
	}
	if v.Oldest >= v.Horizon {
		s.final = tail
	}
	return reused
}

// read adds the next messages that fit to the round, with about budget bytes. After an error it can
// be called again, and skips nothing.
func (s *shard) read(ctx context.Context, r Reader, fits func(Head) bool, budget int, into *round) error {
	if s.open.Empty() {
		return nil
	}
	heads, err := r.Heads(ctx, s.index, s.open.Ranges(), page)
	if err != nil {
		return err
	}
	looked := s.known
	var wanted []int64
	for i, h := range heads {
		if id, again := s.seen[h.Seq]; (!again || id != h.ID) && fits(h) {
			wanted, budget = append(wanted, h.Seq), budget-h.Size
		}
		if budget <= 0 || i+1 == page {
			heads, looked, into.more = heads[:i+1], h.Seq, true
			break
		}
	}
	found, err := r.Messages(ctx, s.index, wanted)
	if err != nil {
		return err
	}
	for _, h := range heads {
		if m, ok := found[h.Seq]; ok {
			into.messages[s.index] = append(into.messages[s.index], m)
		} else if _, deleted := slices.BinarySearch(wanted, h.Seq); deleted {
			into.missed++
		}
		s.saw(h)
	}
	return s.closeGaps(ctx, r, looked, into)
}

// closeGaps gives up the numbers up to looked whose message can no longer come.
func (s *shard) closeGaps(ctx context.Context, r Reader, looked int64, into *round) error {
	if s.open.Empty() || s.open.Ranges()[0].First > looked {
		return nil
	}
	low, done, err := r.Cleaned(ctx, s.index)
	if err != nil {
		return err
	}
	if upTo := min(max(s.final, low), looked); upTo > 0 {
		cleaned := s.open.UpTo(min(upTo, done))
		cleaned.Remove(0, s.old)
		into.missed += cleaned.Len()
		s.open.Remove(1, upTo)
	}
	return nil
}
