package dashboard

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file fits texts that were written for a terminal to the pages.

var (
	shortTime  = regexp.MustCompile(`\b(for|by|newest|enqueued|paused) (?:(\d+)d)?((?:[\d.]+(?:h|ms|m|s))+)\b`)
	longNumber = regexp.MustCompile(`\b\d{4,18} messages\b`)
	// sentence finds words that a command has only in its comment or in quotes.
	sentence = regexp.MustCompile(`^[a-z][^#"=]* (the|a|an|it|its|them|that|this) `)
	// statement finds the SQL at the end of a sentence.
	statement = regexp.MustCompile(`^(.*?:) ([A-Z]{4,} (?s:.*))$`)
)

// inPageStyle writes the times and numbers of a finding as the pages do.
func inPageStyle(text string) string {
	text = shortTime.ReplaceAllStringFunc(text, func(found string) string {
		parts := shortTime.FindStringSubmatch(found)
		days, _ := strconv.Atoi(parts[2]) // 0 if there are none
		rest, err := time.ParseDuration(parts[3])
		if err != nil {
			return found
		}
		return parts[1] + " " + duration(time.Duration(days)*24*time.Hour+rest)
	})
	return longNumber.ReplaceAllStringFunc(text, func(found string) string {
		n, _ := strconv.ParseInt(strings.TrimSuffix(found, " messages"), 10, 64) // 18 digits always fit
		return plural("message", n)
	})
}

// step is advice: words to read, something to paste, or both.
type step struct{ Words, Code string }

func asStep(text string) step {
	parts := statement.FindStringSubmatch(text)
	switch {
	case strings.HasPrefix(text, "postrider "):
	case parts != nil && (sentence.MatchString(parts[1]) || strings.HasSuffix(parts[1], " in SQL:")):
		return step{parts[1], parts[2]}
	case sentence.MatchString(text):
		return step{Words: text}
	}
	return step{Code: text}
}
