// Package outdated has the error for tables that exist, but lack migrations.
package outdated

import "strings"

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
