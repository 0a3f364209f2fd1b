package consumers

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/erased"
	"github.com/postrider/postrider/internal/db/inboxrecord"
	"github.com/postrider/postrider/outbox"
)

// A sample reads sampleSpan numbers of a shard. It looks the newest sampleSize of the consumer's
// messages among them up in the inbox.
const (
	sampleSpan = 1000
	sampleSize = 50
)

// search finds the oldest message that a route has sent and a consumer has not handled. It takes
// samples, so its cost grows only with the logarithm of the consumer's backlog. It may miss a message,
// but what it finds is really not in the inbox.
type search struct {
	*consumer
	scan func(context.Context, admin.Scan) (admin.Window, error)
	now  time.Time // by the database's clock

	oldest admin.Place
	age    time.Duration
}

// sample is what the search has learned about the numbers after from, up to the sample's end.
type sample struct {
	from           int64
	empty, lacking bool // no message is for the consumer; the inbox lacks one
}

// shard goes back from the route's position in steps that double, until the consumer has handled a
// whole sample. Then it halves the range between that sample and the oldest one with a lacking message.
func (s *search) shard(ctx context.Context, shard int, position int64) error {
	var low, high int64
	for end := position; end > 0 && low == 0; {
		got, err := s.take(ctx, shard, end)
		switch {
		case err != nil:
			return err
		case got.lacking:
			high = got.from
		case !got.empty:
			low = end
		}
		end = got.from - (position - end)
	}
	for low < high {
		end := (low + high + 1) / 2
		got, err := s.take(ctx, shard, end)
		switch {
		case err != nil:
			return err
		case got.lacking:
			high = got.from
		default:
			low = end
		}
	}
	return nil
}

// take takes the sample that ends with a number.
func (s *search) take(ctx context.Context, shard int, end int64) (sample, error) {
	got := sample{from: max(end-sampleSpan, 0)}
	w, err := s.scan(ctx, admin.Scan{
		Route: s.route, Shard: shard, After: got.from, UpTo: end, Look: sampleSpan, Limit: sampleSpan,
		Filter: admin.Filter{States: []outbox.State{outbox.StateSent}},
	})
	if err != nil {
		return got, err
	}
	items := slices.DeleteFunc(w.Items, func(m admin.Item) bool { return !s.takes(m.Topic) })
	if got.empty = len(items) == 0; len(items) > sampleSize {
		items = items[len(items)-sampleSize:]
		got.from = items[0].Seq - 1
	}
	items = slices.DeleteFunc(items, func(m admin.Item) bool {
		return m.CreatedAt.Before(s.Since) || m.Expires.Equal(erased.Expires) ||
			inboxrecord.MayBeForgotten(inboxrecord.Due(m.CreatedAt, m.NotBefore), s.now, s.InboxRetention)
	})
	ids := make([]uuid.UUID, len(items))
	for i := range items {
		ids[i] = items[i].ID
	}
	if len(ids) == 0 {
		return got, nil
	}
	handled, err := s.inbox.handled(ctx, ids)
	if err != nil {
		return got, err
	}
	for _, m := range items {
		if _, ok := handled[m.ID]; !ok {
			got.lacking = true
			if age := admin.Age(inboxrecord.Due(m.CreatedAt, m.NotBefore), s.now); age > s.age || s.oldest.Seq == 0 {
				s.oldest, s.age = m.Place, age
			}
		}
	}
	return got, nil
}
