package relay

import (
	"errors"
	"fmt"
	"time"
)

// Start says where a route begins that has no position in the store yet.
type Start string

const (
	StartBeginning Start = "beginning" // with the oldest message that still exists
	StartNow       Start = "now"       // with the messages that commit from now on
)

// Claim is a relay's request for the lease on one shard of one route.
type Claim struct {
	// Route is the name of the route. Required.
	Route string
	// Shard is the number of the shard, counted from 0.
	Shard int
	// Owner identifies the process. It is unique, and is shown to operators. Required.
	Owner string
	// TTL is how long the lease lasts without a renewal. It must be positive.
	TTL time.Duration
	// Topics are the route's patterns, as Matcher accepts them. The store delivers only messages
	// whose topic matches. The others count as done. At least one is required.
	Topics []string
	// To is Route.To. The store records it for operators. The default is empty: not known.
	To string
	// Start applies if the route has no position on this shard yet. The default is
	// StartBeginning.
	Start Start
	// Hold keeps a key blocked after one of its messages has failed (on_failure: hold). A lease
	// with Hold does not block keys that are already unblocked. A lease without Hold unblocks the
	// keys that earlier leases kept blocked for this reason. The default is false.
	Hold bool
	// InboxRetention is Route.InboxRetention. The default is Keep.
	InboxRetention time.Duration
	// Alive means that this process has claimed the shard before, and so has not crashed since. An
	// earlier lease of the same Owner may have ended without being released. The store does not
	// count that as a crash.
	Alive bool
}

// Validate checks the claim for a store with the given number of shards, and compiles its
// topics. The error contains all problems. Implementations of Store use it.
func (c *Claim) Validate(shards int) (match func(topic string) bool, err error) {
	var errs []error
	if c.Route == "" {
		errs = append(errs, errors.New("the claim names no route"))
	}
	if c.Owner == "" {
		errs = append(errs, errors.New("the claim names no owner"))
	}
	if c.TTL <= 0 {
		errs = append(errs, fmt.Errorf("a lease of %v is too short", c.TTL))
	}
	if c.Shard < 0 || c.Shard >= shards {
		errs = append(errs, fmt.Errorf("shard %d does not exist: the store has %d, counted from 0", c.Shard, shards))
	}
	if c.Start != StartBeginning && c.Start != StartNow && c.Start != "" {
		errs = append(errs, fmt.Errorf("start %q: it is %q or %q", c.Start, StartBeginning, StartNow))
	}
	match, err = Matcher(c.Topics)
	return match, errors.Join(append(errs, err)...)
}
