package poll

import (
	"context"
)

// Recall makes pending parked messages due at once. It implements relay.Recaller.
func (l *lease) Recall(ctx context.Context, seqs []int64) error {
	if err := l.cursor.Recall(ctx, seqs); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readParkedNow = true
	l.wakeUp()
	return nil
}

// Discarded returns those of the messages that are discarded, each with its last error.
func (l *lease) Discarded(ctx context.Context, seqs []int64) (map[int64]string, error) {
	return l.cursor.Discarded(ctx, seqs)
}
