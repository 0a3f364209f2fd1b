package admin

import (
	"context"
	"errors"
	"slices"
	"time"
)

// A reshard moves a message from its shard, the parent, to a shard with the same remainder by the old number of
// shards, and keeps its number. Each of those shards then continues the parent's numbers on its own. So a number up to
// the parent's tail names one message in all of them, and a higher number names another message in each.

// Split is what a store has recorded about a reshard.
type Split struct {
	// Tails has the highest number in use in each old shard.
	Tails []int64 `json:"tails"`
	// At is later than the CreatedAt of each message that has moved.
	At time.Time `json:"at"`
}

// ErrResharded means that a reshard has moved messages while Act was going through the shards.
var ErrResharded = errors.New("the outbox was resharded meanwhile, so this action may have missed messages")

// Locate returns the present reference of the message that had this one. If no reshard has moved such a message, it
// returns the same reference. It never returns that of another message.
func (a *Admin) Locate(ctx context.Context, layout *Layout, at Place) (Place, error) {
	i := slices.IndexFunc(layout.Splits, func(s Split) bool { return at.Shard >= 0 && at.Shard < len(s.Tails) && at.Seq <= s.Tails[at.Shard] })
	if i < 0 {
		return at, nil
	}
	first := layout.Splits[i] // later reshards move the message only among the same shards
	for now := at; now.Shard < layout.Shards; now.Shard += len(first.Tails) {
		switch m, _, err := a.store.Message(ctx, now); {
		case errors.Is(err, ErrNotFound):
		case err != nil:
			return at, err
		case now == at, m.CreatedAt.Before(first.At): // a sequence that was reset gives the number to a later message
			return now, nil
		}
	}
	return at, nil
}

// resharded reports whether the store has more shards than in the layout. It is false if the store cannot tell.
func (a *Admin) resharded(ctx context.Context, since *Layout) bool {
	now, err := a.store.Layout(ctx)
	return err == nil && now.Shards > since.Shards
}
