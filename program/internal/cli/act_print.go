package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/display"
)

// actPrinter prints messages while an action changes them.
type actPrinter interface {
	each(admin.Touched)
	// end prints the end of the output. failed means that an error with the details
	// follows.
	end(r admin.Result, failed bool) error
}

type actTable struct {
	w       io.Writer
	layout  admin.Layout
	dry     bool
	noun    string
	command func(string) string // completes a suggested command
	t       *table
	rows    int

	skipped, neverRouted int // neverRouted is the part of skipped that was discarded while unrouted
}

var orderNotes = map[admin.Order]string{admin.Overtaken: "overtaken", admin.OrderUnknown: "may be overtaken"}

func (a *actTable) each(m admin.Touched) {
	if !a.dry && m.Changed {
		return // the number at the end includes it
	}
	if a.t == nil {
		a.t = newTable(a.w)
		a.t.row("REF", "ROUTE", "STATE", "AGE", "TOPIC", "KEY", "TYPE", "ATTEMPTS", "ID", "REASON", "NOTE")
	}
	cells := messageCells(&m.Item, a.layout, false)
	if m.Left != "" {
		cells = append(cells, "skipped: "+display.Safe(m.Left))
		a.skipped++
		if m.Route == "" && m.State == outbox.StateDiscarded {
			a.neverRouted++
		}
	} else if note := orderNotes[m.Order]; note != "" {
		cells = append(cells, note)
	}
	a.t.row(cells...)
	if a.rows++; a.rows%1000 == 0 {
		_ = a.t.flush() // end returns the same error
	}
}

func (a *actTable) end(r admin.Result, failed bool) error {
	if a.t != nil {
		if err := a.t.flush(); err != nil {
			return err
		}
	}
	if failed {
		return nil
	}
	if err := printNotFound(a.w, r.NotFound); err != nil {
		return err
	}
	if r.Forgotten > 0 {
		if err := printLines(a.w, phrase.Count(int(r.Forgotten), "message")+" skipped, because consumers may have forgotten them and would handle them twice. Use --force to send them anyway."); err != nil {
			return err
		}
	}
	lines := append([]string{headline(r, a.skipped, a.noun)}, countLines(r.Counts, r.SkippedExpired)...)
	if r.Action == admin.Retry && a.neverRouted > 0 {
		lines = append(lines,
			phrase.Count(a.neverRouted, "message")+phrase.Choose(a.neverRouted, " was", " were")+" never routed. To send such messages, add their topic to a route NAME, start its relay, and run:",
			"    "+a.command("replay --route NAME --state skipped --topic TOPIC"),
			"    "+a.command("retry --route NAME --state discarded --topic TOPIC"))
	}
	return printLines(a.w, lines...)
}

// countLines returns the details that a dry run, a prompt and a result have in common.
func countLines(counts admin.Counts, skippedExpired int64) (lines []string) {
	for _, line := range adminview.Counts(counts) {
		lines = append(lines, "  "+line)
	}
	if skippedExpired > 0 {
		lines = append(lines, "  expired, and skipped: "+phrase.Number(skippedExpired)+" (--include-expired sends them)")
	}
	return lines
}

func headline(r admin.Result, skipped int, noun string) string {
	switch {
	case r.Matched == 0 && skipped > 0:
		return fmt.Sprintf("%s: all matching messages are skipped", r.Action)
	case r.Matched == 0:
		return fmt.Sprintf("%s: no %ss match", r.Action, noun)
	case r.DryRun:
		return fmt.Sprintf("%s: would change %s", r.Action, phrase.Count(int(r.Matched), noun)) + andBehind(r, "free")
	}
	line := fmt.Sprintf("%s: changed %s", r.Action, phrase.Count(int(r.Changed), noun))
	if left := r.Matched - r.Changed; left > 0 {
		line += ", " + phrase.Number(left) + " skipped"
	}
	line += andBehind(r, "freed")
	if r.AuditID != 0 {
		line += fmt.Sprintf(" (audit entry %d)", r.AuditID)
	}
	return line
}

// andBehind continues a sentence about a release or a discard with the messages that it lets go.
func andBehind(r admin.Result, verb string) string {
	if r.Behind == 0 {
		return ""
	}
	return ", and " + verb + " " + phrase.Count(int(r.Behind), "blocked message")
}

// pauses returns a line for each paused route on which an action has changed messages.
func (o *office) pauses(ctx context.Context, action admin.Action, changed map[string]int64) (lines []string) {
	status, err := o.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	if err != nil { // the action itself has worked
		return []string{"Could not check whether a route is paused: " + display.Safe(display.Error(err))}
	}
	for i := range status.Routes {
		r := &status.Routes[i]
		if !r.Paused || changed[r.Name] == 0 {
			continue
		}
		what := phrase.Count(changed[r.Name], "message")
		if action == admin.Release {
			what = "the blocked messages"
		}
		line := "route " + r.Name + " is paused: " + what + " will wait"
		if r.PausedBy != admin.PausedByAdopt {
			line += " until you resume it: " + o.config.Command("resume "+cmdline.Quote(r.Name))
		}
		lines = append(lines, display.Safe(line))
	}
	return lines
}

// actJSON prints one JSON object. It writes the array of messages while they come.
type actJSON struct {
	w   io.Writer
	n   int
	err error
}

func (a *actJSON) each(m admin.Touched) {
	start := ",\n    "
	if a.n++; a.n == 1 {
		start = "{\n  \"messages\": [\n    "
	}
	text, err := json.Marshal(m)
	if err == nil && a.err == nil {
		_, a.err = io.WriteString(a.w, start+display.SafeJSON(text))
	}
	a.err = errors.Join(a.err, err)
}

func (a *actJSON) end(r admin.Result, failed bool) error {
	if failed && a.n == 0 && r.Changed == 0 {
		return nil
	}
	text, err := json.Marshal(r)
	if err != nil || a.err != nil {
		return errors.Join(a.err, err)
	}
	start := "\n  ],\n  "
	if a.n == 0 {
		start = "{\n  \"messages\": [],\n  "
	}
	_, err = io.WriteString(a.w, start+string(text[1:])+"\n")
	return err
}
