// Package schedule decides whose turn it is among the messages of a route. Turns divides the calls, and
// FairShare divides the memory. The package reads no clock, starts no goroutine and has no lock.
package schedule

import "slices"

// Class separates messages that could starve the others.
type Class int8

// The classes of messages.
const (
	Live    Class = iota
	Retry         // retried or snoozed
	Replay        // sent before
	Demoted       // waited behind a burst of refusals
	Suspect       // published one at a time
	Classes
)

// Flow names messages that share their turns at a destination.
type Flow struct {
	Tenant string
	Class  Class
}

// FairShare returns the largest limit, at least 1, with which all demands fit into the capacity
// (max-min fairness). It sorts the demands.
func FairShare(demands []int, capacity int) int {
	slices.Sort(demands)
	left := capacity
	for i, demand := range demands {
		if share := left / (len(demands) - i); demand > share {
			return max(share, 1)
		}
		left -= demand
	}
	return max(capacity, 1)
}
