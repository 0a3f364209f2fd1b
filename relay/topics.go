package relay

import "github.com/postrider/postrider/internal/text/topics"

// Matcher compiles topic patterns. "*" matches any text without a dot. "**" matches any
// text. All other characters match only themselves, and case matters. The returned function
// reports whether any pattern matches the whole topic. Matcher returns an error if there is
// no pattern, or if one is empty.
func Matcher(patterns []string) (func(topic string) bool, error) { return topics.Matcher(patterns) }

// Covers reports whether the patterns old surely match every topic that the patterns match. It
// may return false although they do. Stores use it when the topics of a route change.
func Covers(old, patterns []string) bool {
	_, err := Matcher(old)
	return err == nil && topics.Covers(old, patterns)
}
