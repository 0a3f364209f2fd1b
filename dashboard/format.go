package dashboard

import (
	"fmt"
	"html/template"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// formats are the functions of the templates.
var formats = template.FuncMap{
	// text shows invisible characters, such as those that change the direction of writing.
	"text":       func(text string) string { return admintext.Escape(text, "") },
	"brief":      func(most int, text string) string { return admintext.Brief(text, most) },
	"capital":    capital,
	"reason":     reasonFirst,
	"step":       asStep,
	"count":      count,
	"plural":     plural,
	"duration":   duration,
	"bytes":      func(n any) string { return humanize.IBytes(uint64(reflect.ValueOf(n).Int())) },
	"stamp":      func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") },
	"exact":      func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000 UTC") },
	"join":       func(texts []string) string { return admintext.Escape(strings.Join(texts, ", "), "") },
	"oneTopic":   topics.Escape,
	"stateName":  admintext.State,
	"link":       link,
	"address":    address,
	"parameters": parameters,
	"states":     func(some ...outbox.State) []outbox.State { return some },
	"pair":       func(v *view, value any) any { return map[string]any{"View": v, "It": value} },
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

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return count(int64(perSecond + 0.5))
}

// duration formats a time with at most two units, such as "3 min 12 s".
func duration(d time.Duration) string {
	two := func(large, small time.Duration, largeName, smallName string) string {
		return strings.TrimSuffix(fmt.Sprintf("%d %s %d %s", d/large, largeName, d%large/small, smallName), " 0 "+smallName)
	}
	switch {
	case d >= 48*time.Hour:
		return two(24*time.Hour, time.Hour, "days", "h")
	case d >= time.Hour:
		return two(time.Hour, time.Minute, "h", "min")
	case d >= time.Minute:
		return two(time.Minute, time.Second, "min", "s")
	case d > 0 && d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%d s", d/time.Second)
}
