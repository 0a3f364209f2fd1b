// Package outdated has the errors for tables that lack migrations, or whose number of shards changes.
package outdated

import (
	"fmt"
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
