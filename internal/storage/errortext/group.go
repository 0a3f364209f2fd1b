package errortext

import (
	"regexp"
	"strings"
	"unicode"
)

// Errors that differ only in their values have the same cause, and operators see them as one group.

// Common returns pattern with the values in which a and b agree. pattern is a result of WithoutValues,
// and both texts fit it. So does the result.
func Common(pattern, a, b string) string {
	if a == b || a == pattern {
		return a
	}
	first, rest, _ := strings.Cut(pattern, "#")
	a, b = strings.TrimPrefix(a, first), strings.TrimPrefix(b, first)
	var common strings.Builder
	common.WriteString(first)
	for more := true; more; {
		var next, inA, inB string // the words after a value, and that value in each text
		if next, rest, more = strings.Cut(rest, "#"); more {
			inA, a, _ = strings.Cut(a, next)
			inB, b, _ = strings.Cut(b, next)
		} else {
			inA, inB = strings.TrimSuffix(a, next), strings.TrimSuffix(b, next)
		}
		if inA != inB {
			inA = "#"
		}
		common.WriteString(inA)
		common.WriteString(next)
	}
	return common.String()
}

// WithoutValuesButStatus is like WithoutValues, but keeps an HTTP status that is followed by its name. All errors
// of a cause have that name, and so the same status.
func WithoutValuesButStatus(text string) string {
	before, after, _ := strings.Cut(text, answered)
	if len(after) < 5 || strings.Trim(after[:3], "0123456789") != "" || after[3] != ' ' || after[4] < 'A' || after[4] > 'Z' {
		return WithoutValues(text)
	}
	return WithoutValues(before) + answered + after[:3] + WithoutValues(after[3:])
}

// valuePatterns find values that need not contain a digit. Their groups are the text around the value.
// Most errors lack the marker, which spares them the slower pattern.
var valuePatterns = []struct {
	marker  string
	pattern *regexp.Regexp
}{
	{"@", emailAddress},
	{"%40", emailAddress},
	{")=(", regexp.MustCompile(`(\)=\().*?(\) (?:already exists|is not present|is still referenced))`)}, // PostgreSQL
	{"Duplicate entry", regexp.MustCompile(`(Duplicate entry ').*?(' for key)`)},                        // MySQL
}

// emailAddress also matches a URL's user and host from their "://", which tells them apart.
var emailAddress = regexp.MustCompile(`://[^\s/@"?]*@|[\pL\pN._%+-]+(?:'[\pL\pN._%+-]+)*(?:@|%40)[\pL\pN-]+(?:\.[\pL\pN-]+)*`)

// WithoutValues replaces what differs from message to message by "#".
func WithoutValues(text string) string {
	for _, v := range valuePatterns {
		if !strings.Contains(text, v.marker) {
			continue
		}
		text = v.pattern.ReplaceAllStringFunc(text, func(found string) string {
			if strings.HasPrefix(found, "://") { // another host is another cause
				return found
			}
			return v.pattern.ReplaceAllString(found, "${1}#${2}")
		})
	}
	return withoutNumbers(text)
}

// withoutNumbers replaces the numbers and ids in a text by "#".
func withoutNumbers(text string) string {
	inWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '.' }
	var b strings.Builder
	b.Grow(len(text))
	for {
		start := strings.IndexFunc(text, inWord)
		if start < 0 {
			b.WriteString(text)
			return b.String()
		}
		b.WriteString(text[:start])
		text = text[start:]
		end := strings.IndexFunc(text, func(r rune) bool { return !inWord(r) })
		if end < 0 {
			end = len(text)
		}
		writeWord(&b, text[:end])
		text = text[end:]
	}
}

// writeWord writes a word that may have several parts, such as orders.eu-4711 or a UUID. It
// replaces everything from the first part that looks like an id to the last one.
func writeWord(b *strings.Builder, word string) {
	if !hasDigit(word) {
		b.WriteString(word)
		return
	}
	first, last, at := len(word), 0, 0
	for part := range strings.SplitSeq(strings.ReplaceAll(word, ".", "-"), "-") {
		// A part of a hexadecimal id may have only letters, by chance.
		if hasDigit(part) || len(part) >= 8 && strings.Trim(part, "abcdefABCDEF") == "" {
			first, last = min(first, at), at+len(part)
		}
		at += len(part) + 1
	}
	b.WriteString(word[:first])
	b.WriteByte('#')
	b.WriteString(word[last:])
}

func hasDigit(text string) bool { return strings.ContainsFunc(text, unicode.IsDigit) }
