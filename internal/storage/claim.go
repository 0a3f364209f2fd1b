package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/text/topics"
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
	// Request has the relay's subscription, and receives the topics that the store has chosen for the lease. Without
	// one, these are Topics.
	Request *coverage.Request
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
	match, err = topics.Matcher(c.Topics)
	return match, errors.Join(append(errs, err)...)
}

// Passed describes the messages of one shard that a route had read past when its topics
// changed.
type Passed struct {
	// Topics are the topics of the previous lease.
	Topics []string
	// Messages is the number of these messages by topic, whether or not the route matches the
	// topic.
	Messages map[string]int64
	// More means that there may be older messages, which were not counted.
	More bool
}

// Predecessor is a route that has read messages which a new route would read again.
type Predecessor struct {
	// Route is the name of the old route.
	Route string
	// Messages is the number of messages that the old route has read and that are still in the
	// message tables. Only messages whose topics both routes match are counted.
	Messages int64
}

// AddTo adds p to the predecessor of the same route in all, or appends it. Stores use it to sum
// the counts of their shards.
func (p Predecessor) AddTo(all []Predecessor) []Predecessor {
	for i := range all {
		if all[i].Route == p.Route {
			all[i].Messages += p.Messages
			return all
		}
	}
	return append(all, p)
}

// MostBefore is the maximum number of messages per shard that Continuer.Before examines for its
// count.
const MostBefore = 100_000

// Start says where a route begins that has no position in the store yet.
type Start string

const (
	StartBeginning Start = "beginning" // with the oldest message that still exists
	StartNow       Start = "now"       // with the messages that commit from now on
)
