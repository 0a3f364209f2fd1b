package erasure

import (
	"cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// stage says when a message is erased. One that blocks its key follows those that wait for it. Otherwise a relay
// would send them between two transactions, or after an interruption.
type stage int

const (
	blocksNothing  stage = iota
	blocksAndWaits       // on different routes. Such messages can wait for each other
	onlyBlocks
	stageCount
)

// keyPosition is where a message stands in its key's order, over all routes.
type keyPosition struct {
	blocks, isBlocked bool // on any route
}

// with adds the message's state on one route.
func (k keyPosition) with(m *admin.Item) keyPosition {
	isParked := m.State == outbox.StateRetrying || m.State == outbox.StatePending && !m.ChangedAt.IsZero()
	k.blocks = k.blocks || m.Holds || isParked && m.Key != ""
	k.isBlocked = k.isBlocked || m.State == outbox.StateBlocked
	return k
}

func (k keyPosition) stage() stage {
	switch {
	case !k.blocks:
		return blocksNothing
	case k.isBlocked:
		return blocksAndWaits
	}
	return onlyBlocks
}

// erasureOrder compares pages by stage. Of the messages that can wait for each other, the newest comes first.
func erasureOrder(a, b Page) int {
	if a.stage == blocksAndWaits && b.stage == blocksAndWaits {
		return cmp.Compare(b.Seqs[0], a.Seqs[0])
	}
	return cmp.Compare(a.stage, b.stage)
}
