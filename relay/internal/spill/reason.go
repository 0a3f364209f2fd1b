package spill

import (
	"strings"

	"github.com/postrider/postrider/internal/storage/stored"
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

// Explain returns the error text for a message that is parked for a Turn or an Outage. name is the destination
// as people may see it, and lastError is its last error, if any. The text is for operators, and for the next lease.
func (r Reason) Explain(name, lastError string) string {
	switch {
	case r.Cause == Outage:
		return stored.WaitsForDestination + name + stored.BeforeError + lastError
	case r.Flow.Class == schedule.Suspect && lastError != "":
		return stored.WaitsAmongRefused + lastError
	case name != "":
		return stored.WaitsForDestination + name + stored.IsSlow
	}
	return stored.WaitsInBacklog
}

// Parse returns the Reason in a stored text from Explain. The text has no flow, so the result has AnyFlow. If the
// text shows an altered name of the destination, the messages are recalled for a destination that does not exist, and
// then join the right one.
func Parse(text string) (r Reason, ok bool) {
	if strings.HasPrefix(text, stored.WaitsForTurn) {
		return Reason{Cause: Turn, Flow: AnyFlow}, true
	}
	rest, ok := strings.CutPrefix(text, stored.WaitsForDestination)
	if !ok {
		return Reason{}, false
	}
	name, _, hasError := strings.Cut(rest, stored.BeforeError)
	if hasError {
		return Reason{Cause: Outage, Destination: name, Flow: AnyFlow}, true
	}
	return Reason{Cause: Turn, Destination: strings.TrimSuffix(name, stored.IsSlow), Flow: AnyFlow}, true
}
