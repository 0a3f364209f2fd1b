package spill

import (
	"github.com/postrider/postrider/relay/internal/schedule"
)

// Cause is what a parked message waits for.
type Cause int8

// The causes.
const (
	NoCause Cause = iota // nothing that the relay counts, such as a retry
	Turn                 // its key or flow has used its share
	Outage               // its destination is unavailable
	Refusal              // the destination has refused it, and it waits for a time of its own
	causes
)

// recallable reports whether the relay decides when a message with this cause comes back.
func (c Cause) recallable() bool { return c == Turn || c == Outage }

// AnyFlow represents messages of several flows, or of an unknown one.
var AnyFlow = schedule.Flow{Class: schedule.Classes}

// Reason describes why a message is parked, and for whom.
type Reason struct {
	Cause       Cause
	Destination string
	Flow        schedule.Flow
}
