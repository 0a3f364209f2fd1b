package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

// Problem is one problem in the settings.
type Problem struct {
	// File, Line and Column say where the problem is. Line and Column count from 1. They are empty
	// or 0 if the problem is not in a file, or has no single location.
	File         string
	Line, Column int
	// Source is the flag or variable with the value, such as "--lease" or
	// "POSTRIDER_LEASE". It is empty for a value from a file.
	Source string
	// Setting is the path of the setting, such as "routes[1].retry.max". It may be empty.
	Setting string
	// What describes the problem, and Mend is the suggested fix.
	What, Mend string
}

// String returns the problem in one line: the location, the setting, what is wrong, and how to
// fix it.
func (p Problem) String() string {
	p.Setting, p.What, p.Mend = clean.Cut(p.Setting, mostText), clean.Cut(p.What, mostText), clean.Cut(p.Mend, mostText)
	var b strings.Builder
	switch {
	case p.Source != "":
		b.WriteString(p.Source + ": ")
	case p.Line > 0:
		fmt.Fprintf(&b, "%s:%d:%d: ", p.File, p.Line, p.Column)
	case p.File != "":
		b.WriteString(p.File + ": ")
	}
	if p.Setting != "" {
		b.WriteString(p.Setting + ": ")
	}
	b.WriteString(p.What)
	if p.Mend != "" {
		b.WriteString("; " + p.Mend)
	}
	return b.String()
}

// Limits of what an error shows: bytes per part of a problem, number of problems, and bytes
// of all problems. The last line may exceed the last limit.
const mostText, mostProblems, mostLines = 500, 100, 12 << 10

// Error contains all problems in the settings. Load stops after 1000, and adds one that says so.
type Error struct {
	// Problems lists those in the file first, in its order. Those of variables and flags
	// follow. It is never empty.
	Problems []Problem
}

// Error returns one line per problem. If there are too many, the last line says how many
// more there are.
func (e *Error) Error() string {
	var lines []string
	bytes := 0
	for _, p := range e.Problems[:min(len(e.Problems), mostProblems)] {
		lines = append(lines, p.String())
		if bytes += len(lines[len(lines)-1]); bytes > mostLines {
			break
		}
	}
	if len(e.Problems) == 1 {
		return lines[0]
	}
	if more := len(e.Problems) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%d problems in the configuration:\n  %s", len(e.Problems), strings.Join(lines, "\n  "))
}

// problems is a list of problems.
type problems []Problem

func (ps *problems) add(at origin, setting, what, mend string) {
	*ps = append(*ps, Problem{
		File: at.file, Line: at.line, Column: at.column, Source: at.source,
		Setting: setting, What: what, Mend: mend,
	})
}

// enoughProblems is the number of problems after which the rest of a file is not read.
const enoughProblems = 1000

func (ps problems) full() bool { return len(ps) >= enoughProblems }

func (ps problems) err() error {
	if len(ps) == 0 {
		return nil
	}
	if ps.full() { // later problems may only be about the part that was not read
		ps = ps[:enoughProblems]
		ps.add(origin{file: ps[0].File}, "", fmt.Sprintf("validation stopped after %d errors", enoughProblems), "check that it is the right file")
	}
	slices.SortStableFunc(ps, func(a, b Problem) int {
		if byKind := cmp.Compare(rank(a), rank(b)); byKind != 0 {
			return byKind
		}
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return &Error{Problems: ps}
}

func rank(p Problem) int {
	switch {
	case p.Source != "":
		return 1
	case p.File != "":
		return 0
	default:
		return 2
	}
}

// origin says where a value is written.
type origin struct {
	file         string
	line, column int
	source       string
}

func (o origin) String() string {
	if o.source != "" {
		return o.source
	}
	return fmt.Sprintf("%s:%d:%d", o.file, o.line, o.column)
}

// Redact hides possible passwords in s: the part of a URL before its host, unless that is only
// a user name, and the values of keywords such as "password". It may hide too much. An
// unencoded password can contain any character, so Redact removes everything up to the last @.
// Use it for text from external sources.
func Redact(s string) string { return brokerurl.Redact(s) }

// quote returns a value of the operator's for a message, without possible passwords.
func quote(s string) string {
	const most = 80
	// Even a URL without its slashes may contain a password.
	if colon, at := strings.Index(s, ":"), strings.LastIndex(s, "@"); colon >= 0 && colon < at {
		s = s[:colon+1] + redacted + s[at:]
	}
	s = Redact(s)
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return fmt.Sprintf("%q", s)
}

var separators = strings.NewReplacer("-", "", "_", "", ".", "", " ", "")

// closest returns the most similar name. It returns an empty string if none is similar
// enough.
func closest(name string, names []string) string {
	if len(name) > 64 {
		return ""
	}
	fold := func(s string) string { return separators.Replace(strings.ToLower(s)) }
	best, bestAt := "", max(1, len(name)/3)+1
	for _, n := range names {
		if d := distance(fold(name), fold(n)); d < bestAt {
			best, bestAt = n, d
		}
	}
	return best
}

func didYouMean(name string, names []string) string {
	if n := closest(name, names); n != "" {
		return fmt.Sprintf("did you mean %q?", n)
	}
	return "valid here: " + strings.Join(names, ", ")
}

// distance returns the number of edits between two short words. An edit inserts, deletes or
// replaces a character, or swaps two neighbours.
func distance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return 64
	}
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row := make([]int, len(b)+1)
		row[0] = i + 1
		for j := range len(b) {
			change := last[j]
			if a[i] != b[j] {
				change++
			}
			row[j+1] = min(change, last[j+1]+1, row[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
