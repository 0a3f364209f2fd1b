// Package tail follows the message tables without a route, for postrider tail. It only reads, and
// keeps its position in memory.
package tail

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

// Source is a database.
type Source interface {
	// Read calls read with a Reader whose statements all reach the same server. Each statement sees
	// what has committed before it. read must not wait for anything but the database.
	Read(ctx context.Context, read func(Reader) error) error
}

// Reader reads the message tables.
type Reader interface {
	// Look returns where the tables end.
	Look(ctx context.Context, shards int) (View, error)
	// Heads returns the first limit messages that have one of the numbers, in order.
	Heads(ctx context.Context, shard int, numbers []numset.Range, limit int) ([]Head, error)
	// Messages returns those of the messages that still exist, by number.
	Messages(ctx context.Context, shard int, numbers []int64) (map[int64]outbox.Message, error)
	// Cleaned returns how far retention has got. No message will appear at or below low. None was
	// deleted above done.
	Cleaned(ctx context.Context, shard int) (low, done int64, err error)
}

// View is the state of the tables at one time.
type View struct {
	Tails   []int64 // by shard: the highest number in use
	Origins []int64 // by shard: changes if numbers may be used again, as after a failover
	// The transactions that have drawn these numbers have ids below Horizon. All transactions below
	// Oldest have ended. Both are 0 if messages always commit in the order of their numbers.
	Horizon, Oldest int64
}

// Head is what filters need of a message.
type Head struct {
	Seq              int64
	ID               uuid.UUID
	Topic, Key, Type string
	CreatedAt        time.Time
	Size             int // of payload and headers, in bytes
}

const headsSQL = `SELECT seq, id, topic, "key", type, created_at, length(payload) + length(headers)
	FROM postrider_log_%d WHERE seq BETWEEN ? AND ? ORDER BY seq LIMIT ?`

// Serial is the Reader for SQLite and MySQL. There, messages appear in the order of their numbers.
type Serial struct {
	DB     sqltx.Querier // double quotes must enclose names
	Store  admin.Store
	Origin int64 // of all shards
}

func (r Serial) Look(ctx context.Context, shards int) (v View, err error) {
	tails, err := r.Store.Tails(ctx, shards)
	for shard := range shards {
		v.Tails, v.Origins = append(v.Tails, tails[shard]), append(v.Origins, r.Origin)
	}
	return v, err
}

func (r Serial) Heads(ctx context.Context, shard int, numbers []numset.Range, limit int) (heads []Head, err error) {
	for _, n := range numbers {
		err := sqltx.EachRow(ctx, r.DB, fmt.Sprintf(headsSQL, shard), []any{n.First, n.Last, limit - len(heads)}, func(scan func(...any) error) error {
			var h Head
			var micros int64
			err := scan(&h.Seq, &h.ID, &h.Topic, &h.Key, &h.Type, &micros, &h.Size)
			h.CreatedAt = time.UnixMicro(micros)
			heads = append(heads, h)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return heads, nil
}

func (r Serial) Messages(ctx context.Context, shard int, numbers []int64) (map[int64]outbox.Message, error) {
	found := map[int64]outbox.Message{}
	for _, seq := range numbers {
		m, _, err := r.Store.Message(ctx, admin.Place{Shard: shard, Seq: seq})
		if err == nil {
			found[seq] = m
		} else if !errors.Is(err, admin.ErrNotFound) {
			return nil, err
		}
	}
	return found, nil
}

// Cleaned counts each missing message as deleted, because a rollback gives its numbers back.
func (Serial) Cleaned(context.Context, int) (low, done int64, err error) {
	return 0, math.MaxInt64, nil
}
