package dashboard

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/admin"
)

// This file fits texts that were written for a terminal to the pages.

var (
	shortTime  = regexp.MustCompile(`\b(for|by|newest|enqueued|paused) (?:(\d+)d)?((?:[\d.]+(?:h|ms|m|s))+)\b`)
	longNumber = regexp.MustCompile(`\b\d{4,18} messages\b`)
	// sentence finds words that a command has only in its comment or in quotes.
	sentence = regexp.MustCompile(`^[a-z][^#"=]* (the|a|an|it|its|them|that|this) `)
	// quotedBody finds the body of an answer, after its status.
	quotedBody = regexp.MustCompile(`^(\d{3} [^"]*: )("(?:[^"\\]|\\.)*")`)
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

// reasonFirst returns an error with its reason first. A receiver's JSON loses the escapes of its quotation marks.
func reasonFirst(err string) string {
	text := (&admin.Group{Text: err}).Title()
	if parts := quotedBody.FindStringSubmatch(text); parts != nil {
		if body, _ := strconv.Unquote(parts[2]); strings.HasPrefix(body, "{") {
			return parts[1] + body + text[len(parts[0]):]
		}
	}
	return text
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
