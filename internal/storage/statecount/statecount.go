// Package statecount fills in the details of an admin.StateCount from samples of a shard, for all stores.
package statecount

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// The counts themselves come from the index of states, up to admin.StatusOptions.CountUpTo for each state and
// shard. No index has the details, such as whether a message is snoozed or was queued by an operator. So
// each store takes them from a sample of rows, with the conditions in its admin_figures.go.

const (
	// Sample is how many parked messages of one state and shard are read for the details.
	Sample = 5000
	// Glance is how many are searched for an error if the sample gives no reason to expect one.
	Glance = 100
	// Recently is the period of StateCount.Recent.
	Recently = time.Hour
)

// Of returns the route's count of a state, or nil if no message has the state.
func Of(r *admin.RouteStatus, state outbox.State) *admin.StateCount {
	for i := range r.Parked {
		if r.Parked[i].State == state {
			return &r.Parked[i]
		}
	}
	return nil
}

// Retrying describes the retrying messages of one shard.
type Retrying struct {
	Total, Sampled  int64
	Queued, Snoozed int64 // in the sample
	QueuedAt        time.Time
}

// AddTo extrapolates the sample. Rounding never leaves a remainder that would look like rejected messages.
func (s Retrying) AddTo(c *admin.StateCount) {
	if s.Sampled == 0 {
		return
	}
	queued := s.Queued * s.Total / s.Sampled
	c.Queued += queued
	c.Snoozed += (s.Queued+s.Snoozed)*s.Total/s.Sampled - queued
	if s.Queued > 0 && (c.QueuedAt.IsZero() || s.QueuedAt.Before(c.QueuedAt)) {
		c.QueuedAt = s.QueuedAt
	}
}

// Expired describes a sample of the expired messages of one shard, those with the highest numbers.
type Expired struct {
	Recent int64
	LastAt time.Time
}

// AddTo adds the sample to the count.
func (s Expired) AddTo(c *admin.StateCount) {
	c.Recent += s.Recent
	c.RecentAtLeast = c.RecentAtLeast || s.Recent >= Sample
	if s.LastAt.After(c.LastAt) {
		c.LastAt = s.LastAt
	}
}

// LastError is the last error among the messages of one state and shard.
type LastError struct {
	State   outbox.State
	Text    string // as it is stored
	Reason  waits.Reason
	At      time.Time
	Snoozed bool
}

// HidesErrors reports whether a search for the last error needs a whole Sample. That is so if some retrying messages
// were rejected, because many queued and snoozed ones may surround them.
func HidesErrors(c *admin.StateCount) bool {
	return c.State == outbox.StateRetrying && c.Count > c.Queued+c.Snoozed
}

// SetLastErrors gives the route and each of its counts the latest of the errors. A snooze counts only if there
// is nothing else. Call it when the route has all its counts.
func SetLastErrors(r *admin.RouteStatus, all []LastError) {
	var ofRoute LastError
	byState := map[outbox.State]LastError{}
	for _, e := range all {
		if e.replaces(ofRoute) {
			ofRoute = e
		}
		if e.replaces(byState[e.State]) {
			byState[e.State] = e
		}
	}
	r.LastError, r.LastErrorAt, r.LastReason = errortext.Unescape(ofRoute.Text), ofRoute.At, ofRoute.Reason
	for i := range r.Parked {
		c := &r.Parked[i]
		last := byState[c.State]
		c.LastError, c.LastErrorAt, c.LastReason = errortext.Unescape(last.Text), last.At, last.Reason
	}
}

func (e LastError) replaces(other LastError) bool {
	switch {
	case other.Text == "":
		return true
	case e.Snoozed != other.Snoozed:
		return other.Snoozed
	}
	return e.At.After(other.At)
}
