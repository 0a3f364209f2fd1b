package poll

import (
	"context"

	"github.com/postrider/postrider/internal/numset"
)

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
