// Package slotname checks the names of PostgreSQL's replication slots.
package slotname

import "regexp"

var pattern = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

// Valid reports whether PostgreSQL accepts the name for a slot (PostgreSQL documentation,
// "Querying and Manipulating Replication Slots").
func Valid(name string) bool { return pattern.MatchString(name) }
