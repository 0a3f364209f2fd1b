// Package coverage records which topics each route has read, and owes, for which message numbers.
// A sent message has no row of its own, so only this record tells it from one that was passed over.
// Message states, retention and the search for unrouted messages all derive from it.
//
// The rules are the same for all stores, which only implement Tables. See subscription.go,
// "Coverage" in docs/design/storage.md, and test/model/topics.
//
// Times and durations are in microseconds, by the database's clock.
package coverage

import (
	"context"
	"errors"
	"fmt"
)

// AllShards is a shard for Reader.Cursors.
const AllShards = -1

// Reader reads a store. Its calls need not share a snapshot.
type Reader interface {
	// Cursors returns the cursors of these routes, or of all routes for nil. They are not decoded.
	Cursors(ctx context.Context, shard int, routes []string) ([]*Cursor, error)
	// Shard returns what the store knows about a shard apart from its routes.
	Shard(ctx context.Context, shard int) (ShardRow, error)
	// Topics groups the first limit messages in the range by topic.
	Topics(ctx context.Context, shard int, in Range, limit int) ([]Group, error)
	// Messages calls each for the topic's messages in the range, in order.
	Messages(ctx context.Context, shard int, in Range, topic string, each func(Message)) error
	// Scheduled counts the first limit scheduled messages of a route by topic.
	Scheduled(ctx context.Context, shard int, route string, limit int) ([]Group, error)
	// Parked calls each for a route's parked messages in the range, in any order.
	Parked(ctx context.Context, shard int, route string, in Range, each func(Parked)) error
	// Failed calls each for the first limit failed messages of a route, in any order.
	Failed(ctx context.Context, shard int, route string, limit int, each func(Parked)) error
	// Names returns the record of package routenames, or "".
	Names(ctx context.Context) (string, error)
}

// Writer is a transaction.
type Writer interface {
	Reader
	// LockCursors waits for settles and takeovers of the routes.
	LockCursors(ctx context.Context, shard int, routes []string) error
	// SaveCursor stores Cursor.Stored.
	SaveCursor(ctx context.Context, c *Cursor) error
	// SaveTopics stores Topics and TopicsFrom of a cursor that is not Held, and fences its last lease.
	SaveTopics(ctx context.Context, c *Cursor) error
	// Outdate makes the cursor's lease return ErrOutdated before it passes over a message that is
	// committed after this transaction.
	Outdate(ctx context.Context, c *Cursor) error
	// LockShard comes before the call of Shard whose result is changed.
	LockShard(ctx context.Context, shard int) error
	// SaveShard stores ShardRow.Stored.
	SaveShard(ctx context.Context, shard int, stored string) error
	// LockNames comes before the call of Names whose result is changed.
	LockNames(ctx context.Context) error
	// SaveNames stores the result of Names.
	SaveNames(ctx context.Context, names string) error
}

// Tables is a store. It is safe for concurrent use.
type Tables interface {
	Reader
	// Write runs fn in a transaction.
	Write(ctx context.Context, fn func(Writer) error) error
}

// ErrOutdated means that a lease reads no further, because its route has other topics now. It can
// still settle.
var ErrOutdated = errors.New("the route's topics have changed, so the lease is acquired again")

// StreamNotice is the prefix of a message in PostgreSQL's write-ahead log. It says that a lease is outdated.
const StreamNotice = "postrider topics"

// ShardRow is the result of Reader.Shard.
type ShardRow struct {
	Stored string // JSON, or empty
	Floor  int64  // no message has or will get a number up to this one
	Tail   int64  // the highest number in use
	Now    int64
}

// Group describes the messages of one topic in a range.
type Group struct {
	Topic     string
	Range     Range
	All       int64
	Unexpired int64
	Newest    int64 // when it was enqueued
}

// Message is a row of a message table.
type Message struct {
	Seq, CreatedAt int64
	Expired        bool
}

// ReadCursors returns decoded cursors.
func ReadCursors(ctx context.Context, r Reader, shard int, routes []string) ([]*Cursor, error) {
	all, err := r.Cursors(ctx, shard, routes)
	if err != nil {
		return nil, fmt.Errorf("read the routes' topics: %w", err)
	}
	for _, c := range all {
		if err := c.Decode(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// ReadCursor returns one decoded cursor, or nil if the route has not begun to read the shard.
func ReadCursor(ctx context.Context, r Reader, shard int, route string) (*Cursor, error) {
	all, err := ReadCursors(ctx, r, shard, []string{route})
	if len(all) == 0 {
		return nil, err
	}
	return all[0], nil
}

// Update changes cursors of one shard in one transaction. If a route's subscriptions then differ from
// its topics, the topics change at once, or with the next lease if a relay holds the shard.
func Update(ctx context.Context, t Tables, shard int, routes []string, change func(c *Cursor, tail int64)) error {
	return t.Write(ctx, func(w Writer) error {
		if err := w.LockCursors(ctx, shard, routes); err != nil {
			return err
		}
		cursors, err := ReadCursors(ctx, w, shard, routes)
		if err != nil {
			return err
		}
		row, err := w.Shard(ctx, shard)
		discards := &Discards{Writer: w}
		for i := 0; i < len(cursors) && err == nil; i++ {
			change(cursors[i], row.Tail)
			cursors[i].prune(row.Floor)
			if err = cursors[i].inheritDiscards(ctx, discards); err == nil {
				err = cursors[i].save(ctx, w)
			}
		}
		return err
	})
}

func (c *Cursor) save(ctx context.Context, w Writer) (err error) {
	switch {
	case !c.Outdated():
	case c.Held:
		err = w.Outdate(ctx, c)
	default:
		c.setTopics(c.Wanted())
		err = w.SaveTopics(ctx, c)
	}
	if err != nil || !c.Encode() {
		return err
	}
	return w.SaveCursor(ctx, c)
}
