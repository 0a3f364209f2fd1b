package adminview

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/text/phrase"
)

// Brief returns at most the given number of characters of a text, escaped.
func Brief(text string, most int) string {
	if utf8.RuneCountInString(text) > most {
		text = string([]rune(text)[:most-1]) + "…"
	}
	return phrase.Escape(text, "")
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
