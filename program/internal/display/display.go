// Package display prepares what several commands print on a terminal: sizes, errors, escaped text, and
// problems with their steps.
package display

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/text/phrase"
)

// MiB returns a number of bytes in MiB.
func MiB(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

// Error returns the error's text in one line and without credentials.
func Error(err error) string {
	return config.Redact(strings.Join(strings.Fields(err.Error()), " "))
}

// OneText returns the error's text without credentials. Problems with the settings keep
// their lines. Other errors are joined into one line.
func OneText(err error) string {
	if bad, ok := errors.AsType[*config.Error](err); ok {
		return bad.Error()
	}
	return Error(err)
}

// Safe makes a text from the database safe for a terminal. It writes unprintable characters
// as escapes, such as \x1b. Control characters could repaint the screen, and some marks
// change the direction of writing.
func Safe(text string) string { return phrase.Escape(text, "") }

// SafeJSON writes unprintable characters as JSON escapes, such as marks that change the
// direction of writing. The meaning stays the same, because JSON has such characters only in
// strings. Line breaks between values stay.
func SafeJSON(text []byte) string {
	var b strings.Builder
	for _, r := range string(text) {
		switch {
		case r == '\n' || unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			for _, unit := range utf16.Encode([]rune{r}) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
	}
	return b.String()
}

// LocalUser returns the name of this process's user, as user@host.
func LocalUser() string {
	name, host := "unknown", "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if h, err := os.Hostname(); err == nil {
		host = h
	}
	return name + "@" + host
}
