package dashboard

import (
	"fmt"
	"html/template"
	"reflect"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// formats are the functions of the templates.
var formats = template.FuncMap{
	// text shows invisible characters, such as those that change the direction of writing.
	"text":        func(text string) string { return phrase.Escape(text, "") },
	"brief":       func(most int, text string) string { return adminview.Brief(text, most) },
	"capital":     capital,
	"cause":       adminview.Cause,
	"class":       adminview.Class,
	"reason":      errortext.ReasonFirst,
	"steps":       adminview.Steps,
	"aroundFlags": aroundFlags,
	"words":       commandWords,
	"count":       count,
	"byRoute":     adminview.ByRoute,
	"schedules":   adminview.Schedules,
	"noun":        adminview.Noun,
	"handle":      handle,
	"plural":      plural,
	"duration":    duration,
	"bytes":       func(n any) string { return humanize.IBytes(uint64(reflect.ValueOf(n).Int())) },
	"stamp":       func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") },
	"exact":       func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000 UTC") },
	"join":        func(texts []string) string { return phrase.Escape(strings.Join(texts, ", "), "") },
	"oneTopic":    topics.Escape,
	"link":        link,
	"unsent":      unsentLink,
	"address":     address,
	"parameters":  adminview.Parameters,
	"states":      func(some ...outbox.State) []outbox.State { return some },
	"pair":        func(v *view, value any) any { return map[string]any{"View": v, "It": value} },
}

func count(n any) string { return humanize.Comma(reflect.ValueOf(n).Int()) }

func plural(word string, n any) string {
	if count(n) != "1" {
		word += "s"
	}
	return count(n) + " " + word
}

func capital(value any) string {
	text := fmt.Sprint(value)
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

// commandWords divides a command where a line may break. A flag stays with its value.
func commandWords(command string) (all []string) {
	afterFlag := false
	for word := range strings.SplitSeq(phrase.Escape(command, ""), " ") {
		isFlag := strings.HasPrefix(word, "--")
		if afterFlag && !isFlag {
			all[len(all)-1] += " " + word
		} else {
			all = append(all, word)
		}
		afterFlag = isFlag
	}
	return all
}

var flagName = regexp.MustCompile(`\B--[a-z][a-z-]{0,30}`)

// textAndFlag is a part of a sentence, and the flag that follows it. The last part has no flag.
type textAndFlag struct{ Text, Flag string }

// aroundFlags divides a sentence, so that a page can keep each flag on one line.
func aroundFlags(sentence string) (all []textAndFlag) {
	from := 0
	for _, at := range flagName.FindAllStringIndex(sentence, -1) {
		all = append(all, textAndFlag{sentence[from:at[0]], sentence[at[0]:at[1]]})
		from = at[1]
	}
	return append(all, textAndFlag{Text: sentence[from:]})
}

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return count(int64(perSecond + 0.5))
}

// atLeast formats a count that may be a lower bound.
func atLeast(n int64, more bool) string {
	if more {
		return count(n) + "+"
	}
	return count(n)
}

// duration writes zero in seconds, because the pages round ages down to those.
func duration(d time.Duration) string {
	if d == 0 {
		return "0s"
	}
	return admin.Short(d)
}
