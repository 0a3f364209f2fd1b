package dueorder

import (
	"context"
	"time"

	"github.com/postrider/postrider/relay"
)

// MaxSkipped limits how many scheduled rows a store skips in search of other due messages. They share
// an index, so without a limit each search would scan all of them.
const MaxSkipped = 2000

// Epoch precedes the time of every scheduled message. A parked row with a due time up to Epoch is due
// at once, as after an operator's retry, and bypasses the Queue.
var Epoch = time.Unix(0, 0)

// Source is what a Queue needs from its lease.
type Source struct {
	// Now returns a lower bound of the database's time.
	Now func() time.Time
	// Unsettled reports whether a message from the message table has no committed outcome.
	Unsettled func(seq int64) bool
	// Read returns the first parked rows in state scheduled that are due up to the given time and are
	// not in flight, ordered by due time and arrival. The Queue may use only some of them.
	Read func(ctx context.Context, upTo time.Time, limit int) (Page, error)
	// Claim marks a row from Read as in flight.
	Claim func(seq int64)
}

// Page is the result of reading parked rows.
type Page struct {
	Rows []Row
	Next time.Time // no scheduled row after Rows is due earlier; zero if there is none
	Now  time.Time // the database's time; may be zero if the other fields are
}

// Row is a parked message.
type Row struct {
	relay.Delivery
	Due time.Time
}
