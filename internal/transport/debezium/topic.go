package debezium

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

// Topic is route.topic.regex and route.topic.replacement, as arguments for PostgreSQL's
// regexp_replace. Pattern matches only a whole value. Any other value is the topic as it is.
type Topic struct{ Pattern, Replacement string }

// newTopic translates from Java. If a value can match in several ways, Java takes the first way and
// PostgreSQL the longest one. So newTopic refuses lazy and nested repetitions. It also refuses
// alternatives such as order|orders, where one begins with the other.
func newTopic(regex, replacement string) (t Topic, err error) {
	parsed, err := syntax.Parse(regex, syntax.Perl)
	if err == nil {
		t.Pattern, err = pattern(parsed)
	}
	if err != nil || strings.Contains(regex, "&&") {
		return t, fmt.Errorf("route.topic.regex: %q is not supported: use only text, groups, alternative words, and *, + or ? after a character or a class", regex)
	}
	t.Pattern = "^(?:" + t.Pattern + ")$"
	t.Replacement = reference.ReplaceAllStringFunc(replacement, func(ref string) string {
		group := -1
		switch {
		case ref == `\\`:
			return ref
		case len(ref) == 1:
		case ref[0] == '\\':
			return ref[1:]
		case ref == "$0":
			return `\&`
		case ref[1] == '{':
			group = slices.Index(parsed.CapNames(), ref[2:len(ref)-1])
		default:
			group = int(ref[1] - '0')
		}
		if group < 1 || group > parsed.MaxCap() {
			err = fmt.Errorf("route.topic.replacement: %q names no group of route.topic.regex", ref)
		}
		return fmt.Sprintf(`\%d`, group)
	})
	return t, err
}

// reference matches the parts of a replacement that are not plain text.
var reference = regexp.MustCompile(`\\.?|\$(\{\w+\}|\d)?`)

var errPattern = errors.New("PostgreSQL may match this in another way")

// These are PostgreSQL's limits for groups in a replacement, and for the numbers in {1,3}.
const maxGroups, maxRepeats = 9, 255

func pattern(re *syntax.Regexp) (string, error) {
	if re.Flags&(syntax.NonGreedy|syntax.FoldCase) != 0 || re.Cap > maxGroups || max(re.Min, re.Max) > maxRepeats {
		return "", errPattern
	}
	var parts []string
	for _, sub := range re.Sub {
		part, err := pattern(sub)
		if err != nil {
			return "", err
		}
		parts = append(parts, part)
	}
	inner := strings.Join(parts, "")
	switch re.Op {
	case syntax.OpLiteral:
		return regexp.QuoteMeta(string(re.Rune)), nil
	case syntax.OpCharClass:
		return class(re.Rune), nil
	case syntax.OpAnyCharNotNL:
		return `[^\n\r]`, nil
	case syntax.OpBeginText:
		return "^", nil
	case syntax.OpEndText:
		return "$", nil
	case syntax.OpConcat:
		return inner, nil
	case syntax.OpCapture:
		return "(" + inner + ")", nil
	case syntax.OpAlternate:
		if beginDifferently(re.Sub) {
			return "(?:" + strings.Join(parts, "|") + ")", nil
		}
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		if sub := re.Sub[0]; sub.Op == syntax.OpCharClass || sub.Op == syntax.OpAnyCharNotNL || sub.Op == syntax.OpLiteral && len(sub.Rune) == 1 {
			return inner + quantifier(re), nil
		}
	}
	return "", errPattern
}

func quantifier(re *syntax.Regexp) string {
	switch {
	case re.Op != syntax.OpRepeat:
		return map[syntax.Op]string{syntax.OpStar: "*", syntax.OpPlus: "+", syntax.OpQuest: "?"}[re.Op]
	case re.Max < 0:
		return fmt.Sprintf("{%d,}", re.Min)
	}
	return fmt.Sprintf("{%d,%d}", re.Min, re.Max)
}

// class writes a character class from the first and the last character of each range.
func class(ranges []rune) string {
	text := "["
	for i, r := range ranges {
		if i%2 == 1 {
			text += "-"
		}
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			text += string(r)
		} else {
			text += fmt.Sprintf(`\U%08x`, r)
		}
	}
	return text + "]"
}

// beginDifferently reports whether the first characters of a text leave only one alternative.
func beginDifferently(alternatives []*syntax.Regexp) bool {
	var seen []string
	for _, re := range alternatives {
		for re.Op == syntax.OpConcat || re.Op == syntax.OpCapture {
			re = re.Sub[0]
		}
		word := string(re.Rune)
		overlaps := func(other string) bool { return strings.HasPrefix(word, other) || strings.HasPrefix(other, word) }
		if re.Op != syntax.OpLiteral || slices.ContainsFunc(seen, overlaps) {
			return false
		}
		seen = append(seen, word)
	}
	return true
}
