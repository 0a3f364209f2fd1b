package phrase

import (
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/text/cmdline"
)

// Step is one thing to do about a problem. Say, Run, Paste and SQL make one. The zero value is no step.
type Step struct {
	// Text is a sentence, or the comment of the Command. It is empty for a command without a comment.
	Text string
	// Command is a shell command, a setting or an SQL statement, ready to be copied. It is empty for a sentence.
	Command string
	// Words follow the program's name, if the Command runs postrider.
	Words string
	IsSQL bool
}

// These separate a command from its comment. cmdline.Quote keeps them out of its words.
const (
	ShellComment = "    # "
	SQLComment   = "    -- "
)

// Say returns a step that consists of sentences.
func Say(text string) Step { return Step{Text: text} }

// Run returns a step that runs postrider with the words, such as "list --state failed".
func Run(words string, comments ...string) Step {
	step := Paste("postrider "+words, comments...)
	step.Words = words
	return step
}

// Paste returns a step with another shell command, or with a setting.
func Paste(line string, comments ...string) Step {
	return Step{Command: line, Text: join(comments, ShellComment)}
}

// SQL returns a step that runs a statement. It ends with a semicolon, so that several can be pasted together.
// Unprintable characters in its names and strings are escaped.
func SQL(statement string, comments ...string) Step {
	statement = cmdline.SQL(statement)
	return Step{Command: strings.TrimSuffix(statement, ";") + ";", Text: join(comments, SQLComment), IsSQL: true}
}

// Runs reports whether the step runs this subcommand of postrider, such as "route remove".
func (s Step) Runs(subcommand string) bool { return strings.HasPrefix(s.Words+" ", subcommand+" ") }

// String returns the step's line.
func (s Step) String() string {
	if s.IsSQL {
		return join([]string{s.Command, s.Text}, SQLComment)
	}
	return join([]string{s.Command, s.Text}, ShellComment)
}

// Arguments returns the Words and the comment, as Command of config.Config takes them.
func (s Step) Arguments() string { return Paste(s.Words, s.Text).String() }

// Lines returns the line of each step that is not empty.
func Lines(steps []Step) (lines []string) {
	for _, step := range steps {
		if step != (Step{}) {
			lines = append(lines, step.String())
		}
	}
	return lines
}

// join joins the texts that are not empty.
func join(texts []string, separator string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" }), separator)
}

// RestartRelay comes before a command that starts a relay. A relay in a terminal ends with the session.
const RestartRelay = "Restart the service that normally runs the relay. Start a relay by hand only if there is none:"
