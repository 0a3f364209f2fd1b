package contract

import "context"

// TopicHistory reports whether a route has, or may have had, a message's topic at any time since the
// message was enqueued.
type TopicHistory func(shard int, seq int64, topic string) bool

// TopicHistoryReader is an optional interface of an admin.Store. With it, the dashboard keeps payloads
// hidden after a route's topics change.
type TopicHistoryReader interface {
	TopicHistory(ctx context.Context, route string) (TopicHistory, error)
}
