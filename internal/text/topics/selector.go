package topics

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A selector is the topic of a filter. With a star it is a pattern, as in a route's topics. Without one it is one
// topic, in which `\xHH` stands for a byte: `\x2a` for a star.
var (
	escapes    = regexp.MustCompile(`\\x[0-9a-f]{2}`)
	byteEscape = regexp.MustCompile(`^\\x[0-9a-f]{2}`)
)

// Escape returns the text that selects this one topic in a list of selectors. It is printable.
func Escape(topic string) string {
	var b strings.Builder
	for len(topic) > 0 {
		r, size := utf8.DecodeRuneInString(topic)
		invalid := r == utf8.RuneError && size == 1
		switch {
		case r == '*' || invalid || !unicode.IsPrint(r) || byteEscape.MatchString(topic):
			for _, c := range []byte(topic[:size]) {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		default:
			b.WriteRune(r)
		}
		topic = topic[size:]
	}
	return EscapeCommas(b.String())
}

// Unescape returns the one topic that a selector with escapes stands for. ok is false for a pattern.
func Unescape(selector string) (topic string, ok bool) {
	if strings.Contains(selector, "*") || !escapes.MatchString(selector) {
		return "", false
	}
	topic = escapes.ReplaceAllStringFunc(selector, func(escape string) string {
		c, _ := strconv.ParseUint(escape[2:], 16, 8) // the expression allows only two digits
		return string([]byte{byte(c)})
	})
	if Escape(topic) != EscapeCommas(selector) { // a topic such as App\x64 needs no escape, so it means itself
		return "", false
	}
	return topic, true
}

// Patterns returns a pattern for each selector, for a command that knows only patterns. It returns an error for a
// topic that contains a star, because every pattern for it matches other topics too.
func Patterns(selectors []string) (patterns []string, err error) {
	for _, s := range selectors {
		topic, escaped := Unescape(s)
		switch {
		case !escaped:
			patterns = append(patterns, s)
		case strings.Contains(topic, "*"):
			return nil, fmt.Errorf("this command cannot select the topic %q by its name, because it contains a star", topic)
		default:
			patterns = append(patterns, topic)
		}
	}
	return patterns, nil
}

// Selector is like Matcher, for selectors.
func Selector(selectors []string) (func(topic string) bool, error) {
	exact := map[string]bool{}
	var patterns []string
	for _, s := range selectors {
		if topic, ok := Unescape(s); ok {
			exact[topic] = true
		} else {
			patterns = append(patterns, s)
		}
	}
	if len(patterns) == 0 && len(exact) > 0 {
		return func(topic string) bool { return exact[topic] }, nil
	}
	match, err := Matcher(patterns)
	if err != nil {
		return nil, err
	}
	return func(topic string) bool { return exact[topic] || match(topic) }, nil
}

// Split splits a comma-separated list of topics. `\,` stands for a comma within a topic. Spaces around
// the entries of a list are ignored.
func Split(list string) (all []string) {
	for part := range strings.SplitSeq(list, ",") {
		if last := len(all) - 1; last >= 0 && strings.HasSuffix(all[last], `\`) {
			all[last] = strings.TrimSuffix(all[last], `\`) + "," + part
		} else {
			all = append(all, part)
		}
	}
	if len(all) > 1 {
		for i := range all {
			all[i] = strings.TrimSpace(all[i])
		}
	}
	return all
}

// EscapeCommas returns the text that Split reads as this one topic or pattern.
func EscapeCommas(topic string) string { return strings.ReplaceAll(topic, ",", `\,`) }
