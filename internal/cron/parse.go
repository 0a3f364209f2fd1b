// Package cron reads cron expressions, and computes their times in a time zone.
package cron

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/cronexpr"
)

const example = `minute, hour, day of month, month and day of week, such as "0 3 * * *" for 03:00 each day`

// The places of the fields, and their number.
const (
	minuteField = iota
	hourField
	dayField
	monthField
	weekdayField
	fieldCount
)

var shorthands = map[string]string{
	"@hourly":   "0 * * * *",
	"@daily":    "0 0 * * *",
	"@midnight": "0 0 * * *",
	"@weekly":   "0 0 * * 0",
	"@monthly":  "0 0 1 * *",
	"@yearly":   "0 0 1 1 *",
	"@annually": "0 0 1 1 *",
}

// origin is just before a Sunday, the first of January. After it, the values of each field come in their order.
var origin = time.Date(2022, time.December, 31, 23, 59, 59, 0, time.UTC)

// Schedule is an expression in a time zone. It is safe for concurrent use.
type Schedule struct {
	Expression
	Zone *time.Location
}

// Expression is a cron expression that has times.
type Expression struct {
	// Text is the expression as it was written, with single spaces. A shorthand is in lower case.
	Text string

	parsed    cronexpr.Expression
	everyHour bool // the hour field has all 24 hours
	// fixedHours means that each reading of the zone's clock gets one run, also if a change of the clock skips or repeats it.
	// It is false with everyHour, and as in cron, if the minute or the hour begins with *.
	fixedHours bool
}

// Parse reads an expression and the name of a zone. The error has the problems of both.
func Parse(expression, zone string) (Schedule, error) {
	e, expressionErr := ParseExpression(expression)
	z, zoneErr := LoadZone(zone)
	return Schedule{e, z}, errors.Join(expressionErr, zoneErr)
}

// ParseStored reads what a relay has stored or reported. It also takes what Parse refuses for having several meanings, because a
// relay of any release may have written it. Such a schedule has the times that the relay gave it.
func ParseStored(expression, zone string) (Schedule, error) {
	e, expressionErr := parse(expression)
	z, zoneErr := anyZone(zone)
	return Schedule{e, z}, errors.Join(expressionErr, zoneErr)
}

// ParseExpression reads five fields, or a shorthand such as @daily. Case does not matter.
func ParseExpression(text string) (Expression, error) {
	e, err := parseUnambiguous(strings.Join(strings.Fields(text), " "))
	if err != nil {
		return Expression{}, fmt.Errorf("cron expression %q: %w", text, err)
	}
	return e, nil
}

func parseUnambiguous(text string) (Expression, error) {
	e, err := parse(text)
	if err != nil {
		return Expression{}, err
	}
	return e, checkMeaning(fieldsOf(text))
}

func fieldsOf(text string) []string {
	text = strings.ToLower(text)
	return strings.Fields(cmp.Or(shorthands[text], text))
}

func parse(text string) (Expression, error) {
	fields := fieldsOf(text)
	switch {
	case strings.Contains(text, "TZ="):
		return Expression{}, errors.New("it names a time zone: give that as the schedule's time zone instead")
	case len(fields) > fieldCount:
		return Expression{}, tooManyFields(strings.Fields(text))
	case len(fields) < fieldCount || strings.Contains(strings.Join(fields, ""), "@"):
		return Expression{}, fmt.Errorf("it needs 5 fields: %s", example)
	}
	if err := checkSyntax(fields); err != nil {
		return Expression{}, fmt.Errorf("%w: the fields are minute (0-59), hour (0-23), day of month (1-31), month (1-12) and "+
			"day of week (0-7), and a step must fit into its field", err)
	}
	var err error
	if fields[weekdayField], err = plainWeekdays(fields[weekdayField]); err != nil {
		return Expression{}, err
	}
	if err := checkRanges(fields); err != nil {
		return Expression{}, err
	}
	parsed := cronexpr.MustParse(strings.Join(fields, " "))
	if parsed.Next(origin).IsZero() {
		return Expression{}, errors.New("it has no time: choose a day that its months have, or L for the last day of each")
	}
	if strings.HasPrefix(text, "@") {
		text = strings.ToLower(text) // relays compare their schedules by this text
	}
	everyHour := hasAll(fields, hourField)
	isInterval := everyHour || fields[minuteField][0] == '*' || fields[hourField][0] == '*'
	return Expression{Text: text, parsed: *parsed, everyHour: everyHour, fixedHours: !isInterval}, nil
}

// checkSyntax lets the library read each entry of a list alone, because it would ignore those after a *.
func checkSyntax(fields []string) error {
	for place, field := range fields {
		for entry := range strings.SplitSeq(field, ",") {
			if _, err := cronexpr.Parse(withOnly(place, cmp.Or(entry, ","))); err != nil {
				return err
			}
		}
	}
	return nil
}

var (
	leadingZero = regexp.MustCompile(`(^|[,-])0(\d)`)
	sunday      = regexp.MustCompile(`^(0|7|sun|sunday)$`)
	span        = regexp.MustCompile(`^(\w+)-(\w+)(/\d+)?$`)
)

// plainWeekdays rewrites what the library would misread. It takes 01 for Sunday, and leaves Sunday out of 5-7.
func plainWeekdays(field string) (string, error) {
	entries := strings.Split(leadingZero.ReplaceAllString(field, "$1$2"), ",")
	for i, entry := range entries {
		m := span.FindStringSubmatch(entry)
		if m == nil || !sunday.MatchString(m[2]) {
			continue
		}
		first, last, step := m[1], m[2], m[3]
		switch {
		case step != "":
			return "", fmt.Errorf("the range %s has a step, and ends on Sunday: list its days, as in 1,3,5,7", entry)
		case sunday.MatchString(first) && (first == last || last != "7"):
			entries[i] = first
		default:
			entries[i] = first + "-6,0"
		}
	}
	return strings.Join(entries, ","), nil
}

// checkRanges refuses a range such as 22-2, in which the library would find no value.
func checkRanges(fields []string) error {
	for place, field := range fields {
		for entry := range strings.SplitSeq(field, ",") {
			if m := span.FindStringSubmatch(entry); m != nil && firstTime(place, m[1]).After(firstTime(place, m[2])) {
				return fmt.Errorf("the range %s runs backwards: split it in two, as in 22-23,0-2", entry)
			}
		}
	}
	return nil
}

// firstTime returns the first time after origin at which a field has a value.
func firstTime(place int, value string) time.Time {
	return cronexpr.MustParse(withOnly(place, value)).Next(origin)
}

// hasAll reports whether the field of the hour, or one of the day, leaves nothing out.
func hasAll(fields []string, place int) bool {
	count, unit := 31, 24*time.Hour
	if place == hourField {
		count, unit = 24, time.Hour
	}
	only := cronexpr.MustParse(withOnly(place, fields[place]))
	for i := range count {
		if before := origin.Add(time.Duration(i) * unit); only.Next(before).Sub(before) != time.Second {
			return false
		}
	}
	return true
}

// withOnly returns an expression that restricts one field.
func withOnly(place int, value string) string {
	fields := slices.Repeat([]string{"*"}, fieldCount)
	fields[place] = value
	return strings.Join(fields, " ")
}
