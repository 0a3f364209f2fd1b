package topics

import (
	"slices"
	"strings"
)

// OverlapAny reports whether a topic or pattern overlaps one of the others.
func OverlapAny(pattern string, others []string) bool {
	return slices.ContainsFunc(others, func(other string) bool { return Overlap(pattern, other) })
}

// Overlap reports whether some topic matches both patterns.
func Overlap(a, b string) bool {
	for a != "" && b != "" && a[0] != '*' && b[0] != '*' {
		if a[0] != b[0] {
			return false
		}
		a, b = a[1:], b[1:]
	}
	// reached has the pairs of prefixes of a and b that match a common text.
	width := len(b) + 1
	reached := make([]bool, (len(a)+1)*width)
	reached[0] = true
	for at := range reached {
		if !reached[at] {
			continue
		}
		x, y := firstToken(a[at/width:]), firstToken(b[at%width:])
		if consumes(y, x) {
			reached[at+len(x)*width] = true
		}
		if consumes(x, y) {
			reached[at+len(y)] = true
		}
		if x == y {
			reached[at+len(x)*width+len(y)] = true
		}
	}
	return reached[len(reached)-1]
}

// firstToken returns the wildcard or byte with which a pattern begins.
func firstToken(pattern string) string {
	if strings.HasPrefix(pattern, "**") {
		return "**"
	}
	return pattern[:min(len(pattern), 1)]
}

// consumes reports whether one pattern can move past token while the other stays at current. A
// wildcard can always end.
func consumes(current, token string) bool {
	return strings.HasPrefix(token, "*") || current == "**" || current == "*" && token != "."
}
