package relay

import "github.com/postrider/postrider/internal/text/topics"

// Matcher compiles topic patterns. "*" matches any text without a dot. "**" matches any
// text. All other characters match only themselves, and case matters. The returned function
// reports whether any pattern matches the whole topic. Matcher returns an error if there is
// no pattern, or if one is empty.
func Matcher(patterns []string) (func(topic string) bool, error) { return topics.Matcher(patterns) }

// Covers reports whether the patterns in old are certain to match every topic that patterns
// match. It is conservative, and may return false although they do. Stores use it when a
// route's topics change. Applications do not need it.
func Covers(old, patterns []string) bool {
	_, err := Matcher(old)
	return err == nil && topics.Covers(old, patterns)
}
