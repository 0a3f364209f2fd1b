package doctor

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

const (
	levelWidth = len(levelWarning)
	// labelWidth fits the label of every check. That of a route or a slot can be longer.
	labelWidth = 16
	// textColumn is where the text of a result and its steps begin.
	textColumn = levelWidth + 2 + labelWidth + 2
	// narrowestText is the least room for text in which wrapping helps.
	narrowestText = 30
)

// Lines returns the report for people, safe for a terminal. width is as for Result.Lines.
func (r *Report) Lines(width int) []string {
	head := r.Database
	if r.Schema != "" {
		head += ", schema " + r.Schema
	}
	lines := []string{display.Safe(head) + ", at " + r.At.Format(time.RFC3339), ""}
	for _, f := range r.Results {
		lines = append(lines, f.Lines(width)...)
	}
	return append(lines, "", phrase.Count(r.Errors, "error")+", "+phrase.Count(r.Warnings, "warning"))
}

// Lines returns the result and its steps, safe for a terminal. Sentences are wrapped at width columns,
// unless width is 0. Commands are never wrapped, so that they can be copied.
func (f Result) Lines(width int) []string {
	indent := strings.Repeat(" ", textColumn)
	head := fmt.Sprintf("%-*s  %-*s  ", levelWidth, f.Level, labelWidth, display.Safe(adminview.CheckLabel(f.Name)))
	lines := wrapped(head, indent, display.Safe(f.Text), width)
	indent += "  "
	for _, step := range f.steps {
		switch {
		case step.Command != "":
			lines = append(lines, indent+"  "+display.Safe(step.String()))
		case step.Text != "":
			lines = append(lines, wrapped(indent, indent, display.Safe(step.Text), width)...)
		}
	}
	return lines
}

// ServerLines is Lines for the result of Budget.Check.
func (f Result) ServerLines(width int) []string {
	f.Name = "server " + f.Name
	return f.Lines(width)
}

// wrapped breaks text at blanks. Its first line follows head, and the others follow indent.
func wrapped(head, indent, text string, width int) []string {
	if width < len(indent)+narrowestText {
		return []string{head + text}
	}
	var lines []string
	words := strings.Split(text, " ")
	line := head + words[0]
	for _, word := range words[1:] {
		if utf8.RuneCountInString(line+" "+word) > width {
			lines = append(lines, line)
			line = indent + word
		} else {
			line += " " + word
		}
	}
	return append(lines, line)
}
