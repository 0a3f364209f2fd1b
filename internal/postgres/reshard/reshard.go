// Package reshard has the types that `postrider reshard` shares with package postgres, which does the work. It also
// tells producers and relays what that command has done. docs/design/reshard.md describes the protocol.
package reshard

import (
	"errors"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
)

// Action is the action of the audit entry.
const Action = "reshard"

// ErrInDoubt means that the change may have been committed.
var ErrInDoubt = errors.New("the database did not confirm the commit")

// Options are the command's flags. All are required, except for Note and IgnoreSlots.
type Options struct {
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

// Plan describes what Run would do.
type Plan struct {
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

// Result describes what Run has done.
type Result struct {
	Moved   int64 `json:"moved"`
	AuditID int64 `json:"audit_id,omitempty"`
}

// Refusal is an error that the operator can resolve. Nothing was changed.
type Refusal struct {
	Why  string
	Next phrase.Step
	// Usage means that the flags are wrong.
	Usage bool
}

func (r *Refusal) Error() string { return r.Why }

// StillRunning returns the Refusal for these relays and workers.
func StillRunning(names []string) error {
	return &Refusal{
		Why:  "relays or workers are running: " + phrase.List(names),
		Next: phrase.Say("stop them, and run the command again. One that was killed counts until its lease has expired, which takes 15 s by default"),
	}
}
