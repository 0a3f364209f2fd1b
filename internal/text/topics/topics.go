// Package topics compares patterns of topics.
package topics

import (
	"slices"
	"strings"
)

// Outside reports whether no topic of the pattern can match one of the others. It compares only the
// text before the first star, so it may return false although none can. Without others it returns false.
func Outside(pattern string, others []string) bool {
	start, open := fixed(pattern)
	return len(others) > 0 && !slices.ContainsFunc(others, func(other string) bool {
		otherStart, otherOpen := fixed(other)
		return pattern == other || open && strings.HasPrefix(otherStart, start) || otherOpen && strings.HasPrefix(start, otherStart)
	})
}

func fixed(pattern string) (start string, open bool) {
	start, _, open = strings.Cut(pattern, "*")
	return start, open
}
