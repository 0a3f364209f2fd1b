package postgres

import (
	"errors"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
)

// ReshardAction is the action of the audit entry.
const ReshardAction = "reshard"

// ErrInDoubt means that the change may have been committed.
var ErrInDoubt = errors.New("the database did not confirm the commit")

// ReshardOptions are the flags of `postrider reshard`. All are required, except for Note and IgnoreSlots.
type ReshardOptions struct {
	Shards int
	// MaxPause is how long producers may queue behind one attempt to get a lock.
	MaxPause time.Duration
	// Timeout is how long the attempts to get one lock may take together.
	Timeout     time.Duration
	IgnoreSlots bool
	By, Note    string

	// Progress gets the number of stored messages that have been examined.
	Progress func(examined int64)
	// Waiting is called after a failed attempt, with the transactions that were in its way.
	Waiting func(heldBy string)
}

// ReshardPlan describes what Resharder.Run would do.
type ReshardPlan struct {
	From int `json:"from"`
	To   int `json:"to"`
	// Stored and Parked count all messages and parked rows. Only those of the new shards move.
	Stored int64 `json:"stored"`
	Parked int64 `json:"parked"`
	// DiskBytes estimates the additional space for tables and indexes.
	DiskBytes int64 `json:"disk_bytes"`
	// MustStop names the relays and workers that are running, or whose lease has not expired.
	MustStop []string `json:"must_stop"`
	// Publications has the statements for the publications that this role may not change.
	Publications []string `json:"publication_sql,omitempty"`
}

// ReshardResult describes what Resharder.Run has done.
type ReshardResult struct {
	Moved   int64 `json:"moved"`
	AuditID int64 `json:"audit_id,omitempty"`
}

// ReshardRefusal is an error that the operator can resolve. Nothing was changed.
type ReshardRefusal struct {
	Why  string
	Next phrase.Step
	// Usage means that the flags are wrong.
	Usage bool
}

func (r *ReshardRefusal) Error() string { return r.Why }

// StillRunning returns the ReshardRefusal for these relays and workers.
func StillRunning(names []string) error {
	return &ReshardRefusal{
		Why:  "relays or workers are running: " + phrase.List(names),
		Next: phrase.Say("stop them, and run the command again. One that was killed counts until its lease has expired, which takes 15 s by default"),
	}
}
