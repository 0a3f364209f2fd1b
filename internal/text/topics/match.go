// Package topics compares patterns of topics.
package topics

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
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

// Matcher implements Matcher.
func Matcher(patterns []string) (func(topic string) bool, error) {
	if len(patterns) == 0 {
		return nil, fmt.Errorf("no topic pattern: \"**\" takes every topic")
	}
	exact := make(map[string]bool)
	var alternatives []string
	for _, p := range patterns {
		switch {
		case p == "":
			return nil, fmt.Errorf("an empty topic pattern: \"**\" takes every topic")
		case p == "**":
			return func(string) bool { return true }, nil
		case !strings.Contains(p, "*"):
			exact[p] = true
		default:
			alternatives = append(alternatives, translate(p))
		}
	}
	if len(alternatives) == 0 {
		return func(topic string) bool { return exact[topic] }, nil
	}
	re, err := regexp.Compile(`^(?s:` + strings.Join(alternatives, "|") + `)$`)
	if err != nil {
		return nil, fmt.Errorf("topic patterns %q: %w", patterns, err)
	}
	return func(topic string) bool { return exact[topic] || re.MatchString(topic) }, nil
}

// compiled caches the wildcard patterns of Match.
var compiled sync.Map

// Match reports whether one of a route's patterns matches the topic. An invalid pattern matches nothing.
func Match(patterns []string, topic string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if p == "**" || !strings.Contains(p, "*") {
			return p == "**" || p == topic
		}
		match, ok := compiled.Load(p)
		if !ok {
			var err error
			if match, err = Matcher([]string{p}); err != nil {
				return false
			}
			compiled.Store(p, match)
		}
		return match.(func(string) bool)(topic)
	})
}

// Covers reports whether wide certainly matches every topic that the patterns match.
func Covers(wide, patterns []string) bool {
	for _, p := range patterns {
		// If a pattern matches the text "a.*", it also matches every topic that "a.*" matches,
		// because only a wildcard matches the star. "**" can match more, namely dots.
		sure := Match(wide, p) && !strings.Contains(p, "**")
		if !sure && !slices.Contains(wide, p) && !slices.Contains(wide, "**") {
			return false
		}
	}
	return true
}

// Same reports whether both lists certainly match the same topics.
func Same(a, b []string) bool { return slices.Equal(a, b) || Covers(a, b) && Covers(b, a) }

// Union returns patterns that match the topics of both lists.
func Union(a, b []string) []string {
	if Covers(b, a) && !Covers(a, b) {
		return b
	}
	return slices.Concat(a, slices.DeleteFunc(slices.Clone(b), func(p string) bool { return Covers(a, []string{p}) }))
}

func translate(pattern string) string {
	var b strings.Builder
	for i := 0; i < len(pattern); i++ {
		switch {
		case strings.HasPrefix(pattern[i:], "**"):
			b.WriteString(`.*`)
			i++
		case pattern[i] == '*':
			b.WriteString(`[^.]*`)
		default:
			b.WriteString(regexp.QuoteMeta(pattern[i : i+1]))
		}
	}
	return b.String()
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
