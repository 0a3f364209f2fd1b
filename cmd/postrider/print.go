package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/postrider/postrider/internal/admintext"
)

// safe makes a text from the database safe for a terminal. It writes unprintable characters
// as escapes, such as \x1b. Control characters could repaint the screen, and some marks
// change the direction of writing.
func safe(text string) string { return admintext.Escape(text, "") }

// cell returns a safe text of at most the given number of characters, or all of it if wide is true.
func cell(text string, most int, wide bool) string {
	if wide {
		return safe(text)
	}
	return admintext.Brief(text, most)
}

// ago returns how long before now something happened, or a dash if at is zero.
func ago(at, now time.Time, short func(time.Duration) string) string {
	if at.IsZero() {
		return "-"
	}
	return short(max(now.Sub(at), 0))
}

// stamp formats a time for people and programs.
func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// table prints aligned columns. The cells must already be safe.
type table struct{ w *tabwriter.Writer }

func newTable(w io.Writer) *table { return &table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)} }

func (t *table) row(cells ...string) {
	for i, c := range cells {
		if c == "" {
			cells[i] = "-"
		}
	}
	fmt.Fprintln(t.w, strings.Join(cells, "\t")) // flush returns the errors
}

func (t *table) flush() error { return t.w.Flush() }

func printJSON(w io.Writer, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, safeJSON(text)+"\n")
	return err
}

// safeJSON writes unprintable characters as JSON escapes, such as marks that change the
// direction of writing. The meaning stays the same, because JSON has such characters only in
// strings. Line breaks between values stay.
func safeJSON(text []byte) string {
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
