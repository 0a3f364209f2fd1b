package admin

import (
	"context"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// A discard takes the messages that block a key after all others of their shard. Otherwise a relay would
// send the blocked ones between two transactions, or after an interruption. Descending numbers would not
// do, because a scheduled message can wait behind one with a higher number.

// postponed is what a discard has left for the end of a shard.
type postponed struct {
	blockers []*Touched
	// unreported has the windows from the first blocker on, so that Request.Each gets the messages in order.
	unreported [][]Touched
}

func isBlocker(m *Item) bool { return mayBlock(m) && m.State != outbox.StateBlocked && m.Replay == 0 }

// discardBlockers ends the current shard.
func (c *messageChange) discardBlockers(ctx context.Context) error {
	for page := range slices.Chunk(c.blockers, MaxOperation) {
		if err := c.change(ctx, page); err != nil {
			return err
		}
		if err := c.progress(); err != nil {
			return err
		}
	}
	c.reportWindows()
	return nil
}

// reportWindows calls Request.Each. It leaves out the messages that an interrupted action has not reached.
func (c *messageChange) reportWindows() {
	for _, window := range c.unreported {
		for _, t := range window {
			if c.request.DryRun || t.Changed || t.Left != "" {
				c.request.Each(t)
			}
		}
	}
	c.postponed = postponed{}
}
