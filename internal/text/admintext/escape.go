package admintext

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape writes unprintable characters as escapes, such as \x1b. It leaves the characters in keep.
func Escape(text, keep string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }) {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case unicode.IsPrint(r) || strings.ContainsRune(keep, r):
			b.WriteRune(r)
		default:
			q := strconv.QuoteRune(r)
			b.WriteString(q[1 : len(q)-1])
		}
		i += size
	}
	return b.String()
}

// Brief returns at most the given number of characters of a text, escaped.
func Brief(text string, most int) string {
	if utf8.RuneCountInString(text) > most {
		text = string([]rune(text)[:most-1]) + "…"
	}
	return Escape(text, "")
}

// IsText reports whether the payload is valid UTF-8 and mostly printable.
func IsText(payload []byte) bool {
	if !utf8.Valid(payload) {
		return false
	}
	odd := 0
	for _, r := range string(payload) {
		if !unicode.IsPrint(r) && !strings.ContainsRune("\n\r\t", r) {
			odd++
		}
	}
	return odd*10 <= len(payload)
}
