package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/program/internal/display"
)

// cell returns a safe text of at most the given number of characters, or all of it if wide is true.
func cell(text string, most int, wide bool) string {
	if wide {
		return display.Safe(text)
	}
	return adminview.Brief(text, most)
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
type table struct {
	w      *tabwriter.Writer
	buffer *bufio.Writer // tabwriter writes each cell and its padding separately
}

func newTable(w io.Writer) *table {
	buffer := bufio.NewWriter(w)
	return &table{tabwriter.NewWriter(buffer, 0, 0, 2, ' ', 0), buffer}
}

func (t *table) row(cells ...string) {
	for i, c := range cells {
		if c == "" {
			cells[i] = "-"
		}
	}
	fmt.Fprintln(t.w, strings.Join(cells, "\t")) // flush returns the errors
}

func (t *table) flush() error {
	if err := t.w.Flush(); err != nil {
		return err
	}
	return t.buffer.Flush()
}

func printJSON(w io.Writer, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, display.SafeJSON(text)+"\n")
	return err
}

// isScreen reports whether w is a terminal that understands escape sequences.
func (p *process) isScreen(w io.Writer) bool {
	f, ok := w.(*os.File)
	term := p.getenv("TERM")
	return ok && isTerminal(f) && term != "" && term != "dumb"
}

func (p *process) getenv(name string) string {
	for _, entry := range slices.Backward(p.Environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

const red, green, yellow = "\x1b[1;31m", "\x1b[32m", "\x1b[33m"

// verdicts has the colours of the words with which lines begin.
var verdicts = map[string]string{
	display.VerdictError: red, display.VerdictLate: yellow, display.VerdictNote: yellow, display.VerdictWell: green,
	display.VerdictPassed: green, display.VerdictFailed: red,
	"error ": red, "warning ": yellow, "ok ": green, // the levels in doctor's JSON
}

// printVerdicts prints lines that are already safe. In a terminal it colours their verdicts, unless
// the variable NO_COLOR is set.
func (p *process) printVerdicts(lines ...string) error {
	if p.isScreen(p.Stdout) && p.getenv("NO_COLOR") == "" {
		for i, line := range lines {
			for word, colour := range verdicts {
				if rest, ok := strings.CutPrefix(line, word); ok {
					lines[i] = colour + word + "\x1b[0m" + rest
				}
			}
		}
	}
	return printLines(p.Stdout, lines...)
}

// progressLine is a line on the terminal that each report overwrites.
type progressLine struct {
	w     io.Writer
	at    time.Time
	shown bool
}

// progress returns a line on standard error. Without a terminal it prints nothing.
func (p *process) progress() *progressLine {
	if !p.isScreen(p.Stderr) {
		return &progressLine{w: io.Discard}
	}
	return &progressLine{w: p.Stderr}
}

const eraseLine = "\r\x1b[K"

func (l *progressLine) show(format string, args ...any) {
	if time.Since(l.at) > 100*time.Millisecond {
		l.at, l.shown = time.Now(), true
		fmt.Fprintf(l.w, eraseLine+format, args...)
	}
}

func (l *progressLine) clear() {
	if l.shown {
		l.shown = false
		fmt.Fprint(l.w, eraseLine)
	}
}
