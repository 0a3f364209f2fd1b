package config

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/relay"
)

// value is a simple value as the operator wrote it: in a flag, in a variable or in the
// file.
type value struct {
	at      origin
	setting string
	text    string // the text to parse, without blanks around it
	exact   string // the same text with the blanks
	shown   string // the text that messages show; never the value of a variable
	// tag is the type that YAML found: "!!str", "!!int" and so on. It is empty if the value
	// is always text, as in flags, variables and values with ${…}.
	tag string
	// literal means that quotation marks around the text belong to it.
	literal bool
	// required means that the setting has no default.
	required bool
	// broken means that a problem with the value was already reported.
	broken bool
}

// newValue returns the value of a flag or a variable.
func newValue(source, text string) value {
	trimmed := clean.Trim(text)
	return value{at: origin{source: source}, text: trimmed, exact: text, shown: trimmed}
}

// needed returns v as the value of a setting without a default.
func (v value) needed() value {
	v.required = true
	return v
}

// reader converts values to settings and collects the problems. If a method reports a
// problem, it returns the fallback.
type reader struct {
	problems problems
}

func (r *reader) bad(v value, what, mend string) {
	r.problems.add(v.at, v.setting, what, mend)
}

var tagWords = map[string]string{
	"!!str": "text", "!!int": "a number", "!!float": "a number", "!!bool": "true or false",
	"!!null": "nothing", "!!timestamp": "a date", "!!seq": "a list", "!!map": "a mapping",
}

// usable reports whether v can be parsed: it has a value, and its type is one of tags.
// Otherwise it reports the problem.
func (r *reader) usable(v value, want, example string, tags ...string) bool {
	switch {
	case v.broken:
		return false
	case clean.Quoted(v.text) && !v.literal:
		what, mend := clean.Fault(v.text)
		r.bad(v, what, mend)
		return false
	case v.tag == "!!null" && v.required:
		r.bad(v, "has no value", "write "+example)
		return false
	case v.tag == "!!null":
		r.bad(v, "has no value", "write "+example+", or remove it for the default")
		return false
	case v.tag != "" && !slices.Contains(tags, v.tag):
		word := tagWords[v.tag]
		if word == "" {
			r.bad(v, "has a YAML tag of its own", "write "+example)
			return false
		}
		mend := "write " + example
		if slices.Contains(tags, "!!str") && (v.tag == "!!int" || v.tag == "!!float" || v.tag == "!!bool" || v.tag == "!!timestamp") {
			mend = "put it in quotes if text is meant: " + quote(v.shown)
		} else if _, err := strconv.ParseFloat(v.text, 64); v.tag == "!!str" && err == nil {
			mend = "remove the quotes"
		}
		r.bad(v, fmt.Sprintf("is %s, but must be %s", word, want), mend)
		return false
	}
	return true
}

func (r *reader) str(v value, fallback, example string) string {
	if !r.usable(v, "text", example, "!!str") {
		return fallback
	}
	if v.text == "" {
		r.bad(v, "is empty", "write "+example)
		return fallback
	}
	if what, mend := clean.Control(v.text); what != "" {
		r.bad(v, what, mend)
		return fallback
	}
	return v.text
}

func (r *reader) choice(v value, fallback string, options ...string) string {
	if !r.usable(v, "text", strings.Join(options, " or "), "!!str", "!!bool", "!!int", "!!float", "!!timestamp") {
		return fallback
	}
	if i := slices.IndexFunc(options, func(o string) bool { return strings.EqualFold(o, v.text) }); i >= 0 {
		return options[i]
	}
	mend := "use " + strings.Join(options, " or ")
	if n := closest(v.text, options); n != "" {
		mend = fmt.Sprintf("did you mean %s? It is one of %s", n, strings.Join(options, ", "))
	}
	r.bad(v, quote(v.shown)+" is not one of its values", mend)
	return fallback
}

func (r *reader) bool(v value) bool { return r.choice(v, "false", "true", "false") == "true" }

func (r *reader) duration(v value, fallback, low, high time.Duration) time.Duration {
	if !r.usable(v, "a duration", short(fallback), "!!str", "!!int", "!!float") {
		return fallback
	}
	if v.text == "" {
		r.bad(v, "is empty", "write "+short(fallback))
		return fallback
	}
	d, err := ParseDuration(v.text)
	seconds, notBare := ParseDuration(v.text + "s")
	days, notDays := ParseDuration(v.text + "d")
	useRange := fmt.Sprintf("use %s to %s", short(low), short(high))
	switch {
	case err != nil && notDays == nil && high == maxRetention && days > 0 && days <= high: // nobody keeps anything for seconds
		r.bad(v, fmt.Sprintf("%s has no unit", quote(v.shown)), "write "+v.text+"d for days")
	case err != nil && notBare == nil && (seconds < low || seconds > high): // the error would suggest seconds
		r.bad(v, fmt.Sprintf("%s has no unit", quote(v.shown)), useRange)
	case err != nil:
		r.unreadable(v, err)
	case d < low || d > high:
		r.bad(v, fmt.Sprintf("%s is out of range", quote(v.shown)), useRange)
	default:
		return d
	}
	return fallback
}

func (r *reader) bytes(v value, fallback, low, high ByteSize) ByteSize {
	if !r.usable(v, "a size", fallback.String(), "!!str", "!!int", "!!float") {
		return fallback
	}
	n, err := parseByteSize(v.text)
	if err != nil {
		r.unreadable(v, err)
		return fallback
	}
	if n < low || n > high {
		r.bad(v, fmt.Sprintf("%s is out of range", quote(v.shown)), fmt.Sprintf("use %s to %s", low, high))
		return fallback
	}
	return n
}

func (r *reader) int(v value, fallback, low, high int) int {
	if !r.usable(v, "a whole number", strconv.Itoa(fallback), "!!int", "!!float") {
		return fallback
	}
	n, err := strconv.Atoi(v.text)
	switch {
	case err != nil:
		r.bad(v, quote(v.shown)+" is not a whole number", "write digits only, such as "+strconv.Itoa(fallback))
		return fallback
	case n < low || n > high:
		r.bad(v, quote(v.shown)+" is out of range", fmt.Sprintf("use %d to %d", low, high))
		return fallback
	}
	return n
}

func (r *reader) float(v value, fallback, low, high float64) float64 {
	format := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	example := format(fallback)
	if fallback == 0 { // that would turn a limit off
		example = "a plain number such as " + format(min(10, high))
	}
	if !r.usable(v, "a number", example, "!!int", "!!float") {
		return fallback
	}
	n, err := strconv.ParseFloat(v.text, 64)
	switch {
	case err != nil || math.IsNaN(n) || math.IsInf(n, 0) || strings.ContainsAny(v.text, "xX_pP"):
		r.bad(v, quote(v.shown)+" is not a number", "use only digits and a point: write "+example)
		return fallback
	case n < low || n > high:
		r.bad(v, quote(v.shown)+" is out of range", "use "+format(low)+" to "+format(high))
		return fallback
	}
	return n
}

// unreadable reports an error of ParseDuration or parseByteSize.
func (r *reader) unreadable(v value, err error) {
	what, mend := err.Error(), ""
	if wrong, ok := errors.AsType[*syntax.Error](err); ok {
		what, mend = wrong.What, wrong.Fix
	}
	if v.shown != v.text {
		mend = "" // mend may contain the value
	}
	r.bad(v, quote(v.shown)+" "+what, mend)
}

// short formats a duration as a setting, without zeros at the end: 1m0s as 1m, and 24h0m0s as 24h.
func short(d time.Duration) string {
	if d == relay.Keep {
		return keepForever
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// ByteSize is a number of bytes.
type ByteSize int64

// String returns the size in the largest binary unit that gives a whole number.
// parseByteSize can read the result.
func (b ByteSize) String() string {
	unit := "B"
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if b != 0 && b%1024 == 0 {
			b, unit = b/1024, larger
		}
	}
	return fmt.Sprintf("%d%s", int64(b), unit)
}

// sizeForm is stricter than humanize.ParseBytes, which reads 1,5MiB as 15MiB.
var sizeForm = regexp.MustCompile(`^[0-9]+(B|[kMGT]B|[KMGT]iB)$`)

// parseByteSize reads a whole number with a unit. Units are B, kB, MB, GB, TB (powers of
// 1000) and KiB, MiB, GiB, TiB (powers of 1024). The error says what is wrong and how to
// write it.
func parseByteSize(s string) (ByteSize, error) {
	n, err := humanize.ParseBytes(s)
	switch {
	case s != "" && strings.Trim(s, "0123456789") == "":
		return 0, &syntax.Error{What: "has no unit", Fix: "write " + s + "B, or a unit such as MiB"}
	case !sizeForm.MatchString(s):
		return 0, &syntax.Error{What: "is not a size", Fix: "write a whole number and B, kB, MB, GB, TB, KiB, MiB, GiB or TiB, such as 64MiB"}
	case err != nil || n > math.MaxInt64:
		return 0, &syntax.Error{What: "is too large", Fix: fmt.Sprintf("the largest size is %dB", int64(math.MaxInt64))}
	}
	return ByteSize(n), nil
}

// ParseDuration reads a duration such as 15s or 1h30m. It returns an error for a sign, and
// for a number without a unit, even 0.
func ParseDuration(s string) (time.Duration, error) { return syntax.ParseDuration(s) }
