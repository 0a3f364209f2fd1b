// Package inboxrecord says under which key an inbox records a handled message, and until when the
// record is sure to be there.
package inboxrecord

import (
	"time"

	"github.com/google/uuid"
)

// DynamoKey returns the partition key of a record. The ID has a fixed length, so two different
// pairs never share a key.
func DynamoKey(id uuid.UUID, consumer string) string { return id.String() + "#" + consumer }

// RedisKey is like DynamoKey, for Redis.
func RedisKey(prefix string, id uuid.UUID, consumer string) string {
	return prefix + id.String() + ":" + consumer
}

// NoInbox is the retention of a consumer without an inbox.
const NoInbox = time.Nanosecond

// Due returns the earliest time at which a message can have been sent. Stores do not record when it
// really was.
func Due(created, notBefore time.Time) time.Time {
	if notBefore.After(created) {
		return notBefore
	}
	return created
}

// MayBeForgotten reports whether an inbox may have deleted the record of a message by now. A
// negative retention, such as relay.Keep, has no end.
func MayBeForgotten(due, now time.Time, retention time.Duration) bool {
	return retention >= 0 && (retention <= NoInbox || now.Sub(due) >= retention)
}
