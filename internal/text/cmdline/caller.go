package cmdline

import (
	"regexp"
	"strings"
)

// Suggested commands are adapted to a program that runs postrider for its users, such as
// Django's manage.py. That program supplies the database, so a plain "postrider" would not work.
//
// It describes itself in environment variables. Their values are only printed, and never run.

// CallerPrefix begins the names of the variables.
const CallerPrefix = "POSTRIDER_CALLER_"

// Caller has the caller's commands, ready for a shell. The zero value means that there is no caller.
type Caller struct {
	Program string // replaces the word "postrider"
	Migrate string // creates or upgrades the tables; may be empty
	Work    string // starts a worker; may be empty
}

// CallerFrom returns the caller that the environment describes.
func CallerFrom(environ []string) Caller {
	var c Caller
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		switch name {
		case CallerPrefix + "PROGRAM":
			c.Program = value
		case CallerPrefix + "MIGRATE":
			c.Migrate = value
		case CallerPrefix + "WORK":
			c.Work = value
		}
	}
	return c
}

// mention matches a command at the start of a text, in quotes, or after a word that introduces it.
// It does not match a command that already has a caller's prefix.
var mention = regexp.MustCompile("(^|['`]|[:.] |\\b(?:and|use|with) )postrider " +
	"(--help|adopt|backfill|discard|doctor|erase|health|keys|list|migrate|relay|replay|retry|route|send|show|status|tail|verify|webhook)\\b")

// Reword gives the caller's prefix to the commands that a sentence mentions. It is for errors that arrive only as
// text, such as those of the public packages and of released migrations. Other advice is built with the prefix.
func (c Caller) Reword(text string) string {
	if c.Program == "" {
		return text
	}
	return mention.ReplaceAllString(text, "${1}"+strings.ReplaceAll(c.Program, "$", "$$")+" ${2}")
}
