package adminview

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// This file finds the steps of findings, and of the advice that the public API passes as strings.

// Advice returns the steps of a finding's Next. If they lack its Mend, that follows their first sentences.
func Advice(f admin.Finding) []phrase.Step {
	steps := slices.Clone(f.Next)
	hasMend := func(step phrase.Step) bool { return strings.Contains(step.String(), f.Mend) }
	if f.Mend == "" || slices.ContainsFunc(steps, hasMend) {
		return steps
	}
	i := slices.IndexFunc(steps, func(step phrase.Step) bool { return step.Command != "" })
	if i < 0 {
		i = len(steps)
	}
	return slices.Insert(steps, i, phrase.SQL(cutSQLComment(f.Mend)))
}

// Steps divides lines into sentences and commands. An entry of lines may contain several. Empty lines are
// left out. The line of a known step is that step.
func Steps(lines []string, known ...phrase.Step) (all []phrase.Step) {
	for line := range strings.SplitSeq(strings.Join(lines, "\n"), "\n") {
		if i := slices.IndexFunc(known, func(step phrase.Step) bool { return step.String() == line }); i >= 0 {
			all = append(all, known[i])
		} else if line != "" {
			all = append(all, guessStep(line))
		}
	}
	return all
}

// Suggestion returns the step for advice that a publisher or an error gives as a string. It is a sentence if
// it begins with a capital letter.
func Suggestion(line string) phrase.Step {
	if first, _ := utf8.DecodeRuneInString(line); unicode.IsUpper(first) && !IsSQL(line) {
		return phrase.Say(line)
	}
	return phrase.Paste(line)
}

var (
	sqlStart = regexp.MustCompile(`^(ALTER|ANALYZE|BEGIN|CALL|COMMIT|CREATE|DELETE|DO|DROP|GRANT|INSERT|KILL|LOCK|OPTIMIZE|PRAGMA|REINDEX|REVOKE|ROLLBACK|SELECT|SET|SHOW|UPDATE|VACUUM|WITH|XA)\b`)
	// A command may belong to a program that wraps postrider, such as "python manage.py postrider status".
	commandStart = regexp.MustCompile(`^(sqlite3 |[^A-Z ]\S* (\S+ )?postrider\S*( |$))`)
)

// IsSQL reports whether a line is an SQL statement.
func IsSQL(line string) bool { return sqlStart.MatchString(line) }

func guessStep(line string) phrase.Step {
	if IsSQL(line) {
		statement, comment := cutSQLComment(line)
		return phrase.Step{Command: statement, Text: comment, IsSQL: true}
	}
	command, comment, hasComment := strings.Cut(line, phrase.ShellComment)
	if words, ok := strings.CutPrefix(command, "postrider "); ok {
		return phrase.Run(words, comment)
	}
	isSentence := line[0] >= 'A' && line[0] <= 'Z' && strings.HasSuffix(line, ".")
	if !isSentence && (hasComment || commandStart.MatchString(line)) {
		return phrase.Paste(command, comment)
	}
	return phrase.Say(line)
}

func cutSQLComment(line string) (statement, comment string) {
	if i := strings.LastIndex(line, phrase.SQLComment); i >= 0 {
		return line[:i], line[i+len(phrase.SQLComment):]
	}
	return line, ""
}
