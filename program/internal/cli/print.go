package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/texts"
)

// cell returns a safe text of at most the given number of characters, or all of it if wide is true.
func cell(text string, most int, wide bool) string {
	if wide {
		return texts.Safe(text)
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
	_, err = io.WriteString(w, texts.SafeJSON(text)+"\n")
	return err
}
