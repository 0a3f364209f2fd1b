package stored

import (
	"time"

	"github.com/google/uuid"
)

// DynamoInboxKey returns the partition key of an inbox record. The ID has a fixed length, so
// two different pairs never share a key.
func DynamoInboxKey(id uuid.UUID, consumer string) string { return id.String() + "#" + consumer }

// RedisInboxKey is like DynamoInboxKey, for Redis.
func RedisInboxKey(prefix string, id uuid.UUID, consumer string) string {
	return prefix + id.String() + ":" + consumer
}

// NoInbox is the retention of a consumer without an inbox.
const NoInbox = time.Nanosecond

// EarliestSend returns the earliest time at which a message can have been sent. Stores do not record when it
// really was.
func EarliestSend(created, notBefore time.Time) time.Time {
	if notBefore.After(created) {
		return notBefore
	}
	return created
}

// MayBeForgotten reports whether an inbox may have deleted the record of a message by now. A
// negative retention, such as storage.Keep, has no end.
func MayBeForgotten(due, now time.Time, retention time.Duration) bool {
	return retention >= 0 && (retention <= NoInbox || now.Sub(due) >= retention)
}
