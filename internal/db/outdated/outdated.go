// Package outdated describes tables that lack migrations: the errors, and the migrations that are optional.
package outdated

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Error means that an earlier version has made the tables.
type Error struct {
	Missing []string // names of the migrations
	Schema  string   // empty for SQLite
	Kind    error    // the store's error for tables that it cannot use; errors.Is finds it
}

// Problem says what is wrong, without advice.
func (e *Error) Problem() string { return "the outbox tables lack " + strings.Join(e.Missing, ", ") }

func (e *Error) Error() string {
	text := e.Problem() + ": update them with 'postrider migrate up'"
	if e.Schema != "" {
		text += " (schema " + e.Schema + ")"
	}
	return text
}

func (e *Error) Unwrap() error { return e.Kind }

// NotMigrated marks an error about missing or outdated tables for the relay, which imports no store.
type NotMigrated struct{ Err error }

func (e NotMigrated) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e NotMigrated) Unwrap() error { return e.Err }

// Resharding means that the number of shards is being changed.
type Resharding struct{}

func (Resharding) Error() string { return "postrider reshard is running" }

// Resharded means that the number of shards has changed since a relay read it.
type Resharded struct{ From, To int }

func (e Resharded) Error() string {
	return fmt.Sprintf("the number of shards has changed from %d to %d, so this process must be restarted", e.From, e.To)
}

const (
	// triggers is the migration that upgrades the triggers of captured and adopted tables.
	triggers = "0014_triggers"
	// partitions is the one that records the partitions of captured tables.
	partitions = "0015_partitions"
	// calls is the one that lets a running call keep its lease on a discarded message.
	calls = "0016_calls"
	// wake is the one that lets producers wake a sleeping relay, and makes a worker's claim cheaper.
	wake = "0017_wake"
	// records is the one that records the names of the partitions of captured tables.
	records = "0018_records"
)

// optional names the migrations of PostgreSQL and MySQL that concern only a feature. Everything else works
// without them, so a released package that migrates for itself can use a newer binary.
var optional = []string{"0012_timers", "0013_capture", triggers, partitions, calls, wake, records, "0003_timers"}

// Consequence says what it means that these optional migrations are missing.
func Consequence(missing []string) string {
	const earlyKey = "a key does not wait for a call that is discarded during a deploy"
	switch {
	case slices.Equal(missing, []string{records}):
		return "status can take a restored partition of a captured table for a new one"
	case slices.Equal(missing, []string{wake, records}):
		return "the first message after a silence waits for a poll"
	case slices.Equal(missing, []string{calls, wake, records}):
		return earlyKey
	case slices.Equal(missing, []string{partitions, calls, wake, records}):
		return "status does not notice a restored partition of a captured table, and " + earlyKey
	case slices.Equal(missing, []string{triggers, partitions, calls, wake, records}):
		return "captured and adopted tables keep their older triggers"
	}
	return "timers and capture are unavailable"
}

// Taken and TakenFix explain why PostgreSQL's optional migrations were left out. A list of the objects follows Taken.
const (
	Taken    = "migrations for timers and capture are left out, because other objects in the schema have names that they need"
	TakenFix = "everything else works. To use timers or capture, rename these objects, also in your application, and migrate again"
)

// Optional reports whether relays and commands work without all these migrations.
func Optional(missing []string) bool {
	for _, name := range missing {
		if !slices.Contains(optional, name) {
			return false
		}
	}
	return true
}

// Tolerate returns nil if err is an Error for optional migrations, and otherwise err.
func Tolerate(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && Optional(e.Missing) {
		return nil
	}
	return err
}
