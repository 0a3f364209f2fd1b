package relay

import (
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// batch contains the messages of one Publish call. It never changes.
type batch struct {
	items         []*item
	flow          schedule.Flow // whose turn it is
	probe         *health.Probe // not nil: the message probes whether the destination is back
	probesBacklog bool          // see openings
	run           bool          // the messages are a run of one key
}

// heads returns the messages that were taken out of the outlet.
func (b *batch) heads() []*item {
	return slices.DeleteFunc(slices.Clone(b.items), func(it *item) bool { return it.accompanies })
}

// call is a Publish call. All of its messages belong to one worker and go to one
// destination. Only the goroutine that publishes them uses it.
type call struct {
	batch
	queue    *sendQueue
	began    time.Time
	deadline time.Time // end of the lease
	number   uint64    // among the calls of the route, from 1
	answers  uint64    // clear answers of the destination when the call began
	late     bool      // it has run out of time
	cut      bool      // it got less time than usual

	reserved    reservation // for a handler. It is set under the route's mutex
	overdue     overdueState
	startDenied bool // checkStart has not let its handler start. The route's mutex guards it

	credit    int  // so many of its messages need not wait for Route.Rate
	round     int  // of the destination's pace when the call began
	withdrawn bool // the relay cancelled it because of its lease, a handover, a stop or a discard

	// The route's mutex guards what follows.

	lapsed bool // it was withdrawn because of its lease
	queued bool // it is a handler's, and still waits for the rate limit or a connection
	cutOff bool // a stop has given its messages their outcomes, so its result is not recorded

	left    *leftCalls // nil: the lease on its shard covers it
	lostRow bool       // it is left, and one of its rows is discarded, gone or due
}
