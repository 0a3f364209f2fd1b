// Package routename checks the names that settings and flags give to routes.
package routename

import "regexp"

// Mend says how to write a name that is Valid.
const Mend = "use up to 63 letters, digits, _, . and -, starting with a letter or digit"

var pattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// Valid reports whether a route may have the name. Package adopt relies on such a name having no
// character that SQL or a shell needs escaped.
func Valid(name string) bool { return pattern.MatchString(name) }
