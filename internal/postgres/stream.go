package postgres

import (
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// LSN is a position in PostgreSQL's write-ahead log, in bytes from its start.
type LSN uint64

// Stream reports messages as they commit, in commit order. Package internal/postgres/wal implements it. It is
// safe for concurrent use.
type Stream interface {
	// Live reports whether the stream is currently delivering messages. Follow is useful only while
	// it is.
	Live() bool
	// Follow subscribes f to one shard. From then on the stream delivers each message of the shard
	// when it reaches the message's commit, until leave is called or the stream calls f.Lost.
	//
	// The stream may already have passed a commit that is not yet visible to a SELECT. f does not
	// get the messages of such a commit.
	//
	// leave may be called more than once. It does not wait for a running call to f.
	Follow(shard int, f Follower) (leave func())
}

// MessageSize returns the approximate size of a message in bytes: payload, key and headers.
func MessageSize(m *outbox.Message) int {
	n := len(m.Payload) + len(m.Key)
	for name, value := range m.Headers {
		n += len(name) + len(value)
	}
	return n
}

// Follower receives the messages of one shard from a Stream. The stream calls Committed in order,
// and never concurrently. No method may block.
//
// A follower may also have a method Origin() int64, which returns Cursor.Origin. If the
// shard has a different origin on the stream's server, the stream calls Lost and delivers nothing.
type Follower interface {
	// Committed delivers the messages of one or more transactions, marked as Streamed. All other
	// messages of the shard either commit later or were already delivered.
	//
	// from is a position in the write-ahead log; everything before it was already delivered. next
	// is greater than the id of each of the transactions. late is the delay between the last commit
	// and the moment when the server sent it.
	//
	// The follower may keep and modify the slice, but not the data that its rows point to.
	Committed(rows []storage.Delivery, from LSN, next uint64, late time.Duration)
	// Lost reports that some messages may not arrive, because the stream has ended or stalled. The
	// stream may call it at any time. The follower ignores anything delivered afterwards.
	Lost()
	// Settled returns the position up to which the server may delete its write-ahead log, as far as
	// this follower is concerned. all is true if the follower needs none of it. The stream may call
	// it at any time.
	Settled() (upTo LSN, all bool)
}
