package memstore

import (
	"context"

	"github.com/postrider/postrider/outbox"
)

// Recall makes the messages with these numbers due at once, if they are parked as pending. It
// implements relay.Recaller.
func (l *lease) Recall(ctx context.Context, seqs []int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s := l.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	for _, seq := range seqs {
		if p := l.cursor.parked[seq]; p != nil && p.state == outbox.StatePending && !p.inFlight {
			l.cursor.recall(p)
		}
	}
	s.wake()
	return nil
}

func (c *cursor) recall(p *parked) {
	if p.message.Replay != 0 {
		c.setDue(p, replayedDue)
	} else {
		c.setDue(p, atOnce)
	}
}
