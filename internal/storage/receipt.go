package storage

import "github.com/google/uuid"

// ReceiptSlots is the maximum number of receipts for each shard of a route.
const ReceiptSlots = 100_000

// Receipt records where a sent message was delivered: its destination and its ID at the broker.
type Receipt struct {
	Seq int64
	ID  uuid.UUID
	// Destination is the destination's human-readable name.
	Destination string
	// BrokerID is the BrokerID of the outbox.Result.
	BrokerID string
}
