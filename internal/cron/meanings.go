package cron

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ErrAmbiguous means that an expression is well formed, but may have been copied from a scheduler that gives it other times.
var ErrAmbiguous = errors.New("schedulers differ in how they read it")

var (
	weekdayNames  = []string{"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"}
	weekdayNumber = regexp.MustCompile(`(^|[,-])0?([0-7])`) // and not the number after / or #
	openStep      = regexp.MustCompile(`(^|,)(\w+)/(\d+)`)
)

// checkMeaning refuses the valid fields of an expression that has several meanings. The error has an expression for each.
func checkMeaning(fields []string) error {
	for _, check := range []func([]string) string{checkWeekdayNumbers, checkWeekdaySteps, checkBothDays} {
		if advice := check(fields); advice != "" {
			return fmt.Errorf("%w: %s", ErrAmbiguous, advice)
		}
	}
	return nil
}

// checkWeekdayNumbers refuses a number beside the signs of Quartz and EventBridge, which count the days from 1 for Sunday.
func checkWeekdayNumbers(fields []string) (advice string) {
	weekdays := fields[weekdayField]
	hasSigns := strings.ContainsAny(fields[dayField]+weekdays, "?l#") || slices.Contains(fields, "?")
	if !hasSigns || !weekdayNumber.MatchString(weekdays) {
		return ""
	}
	withNames := func(field string, sunday int) string {
		return with(fields, weekdayField, weekdayNumber.ReplaceAllStringFunc(closeSteps(field), func(found string) string {
			m := weekdayNumber.FindStringSubmatch(found)
			return m[1] + weekdayNames[(int(m[2][0]-'0')-sunday+7)%7]
		}))
	}
	plain, _ := plainWeekdays(weekdays) // parse has reported its error
	advice = fmt.Sprintf("beside ?, L or #, a weekday must be a name: write %q if Sunday is 0, as in cron", withNames(plain, 0))
	if slices.ContainsFunc(weekdayNumber.FindAllStringSubmatch(weekdays, -1), func(m []string) bool { return m[2] == "0" }) {
		return advice
	}
	return advice + fmt.Sprintf(", or %q if Sunday is 1, as in Quartz and EventBridge", withNames(weekdays, 1))
}

// checkWeekdaySteps refuses a step such as 1/2, which has Sunday only where the week ends with 7.
func checkWeekdaySteps(fields []string) (advice string) {
	weekdays, _ := plainWeekdays(fields[weekdayField]) // parse has reported its error
	for _, m := range openStep.FindAllStringSubmatch(weekdays, -1) {
		first, step := int(firstTime(weekdayField, m[2]).Weekday()), int(m[3][len(m[3])-1]-'0')
		other := closeSteps(weekdays) + ",sun"
		if m[2] == "7" {
			other = closeSteps(strings.Replace(weekdays, m[0], m[1]+"sun", 1))
		} else if first == 0 || (7-first)%step != 0 {
			continue
		}
		return fmt.Sprintf("a step of weekdays needs a range: write %q if the week ends on Saturday, or %q if it ends on Sunday",
			with(fields, weekdayField, closeSteps(weekdays)), with(fields, weekdayField, other))
	}
	return ""
}

// closeSteps turns mon/2 into mon-sat/2.
func closeSteps(weekdays string) string { return openStep.ReplaceAllString(weekdays, "$1$2-sat/$3") }

// checkBothDays refuses a * within one day field if the other is restricted. Cron then wants a day to match both fields, and
// most libraries either.
func checkBothDays(fields []string) (advice string) {
	days, weekdays := fields[dayField], fields[weekdayField]
	isAny := func(field string) bool { return field == "*" || field == "?" }
	if isAny(days) || isAny(weekdays) || !strings.ContainsAny(days+weekdays, "*?") {
		return ""
	}
	const text = "one day field has a * and the other is restricted: write %q for the days that match both, as in cron%s, or %q for those that match either"
	either := slices.Clone(fields)
	either[dayField] = strings.NewReplacer("*", "1-31", "?", "1-31").Replace(days)
	everyDay := with(strings.Fields(with(fields, dayField, "*")), weekdayField, "*")
	switch {
	case hasAll(fields, dayField):
		return fmt.Sprintf(text, with(fields, dayField, "*"), "", everyDay)
	case hasAll(fields, weekdayField):
		return fmt.Sprintf(text, with(fields, weekdayField, "*"), "", everyDay)
	}
	return fmt.Sprintf(text, with(fields, dayField, "*"), ", and let the handler skip the days of the month outside "+strings.ToUpper(either[dayField]),
		with(either, weekdayField, strings.ReplaceAll(weekdays, "*", "sun-sat")))
}

// tooManyFields returns the error for an expression with seconds or years.
func tooManyFields(fields []string) error {
	problem := fmt.Sprintf("it has %d fields: leave out seconds and years", len(fields))
	var five []string
	switch extra := fields[fieldCount:]; {
	case slices.Equal(extra, []string{"*"}) && (fields[dayField] == "?" || fields[weekdayField] == "?"): // as in EventBridge
		five = fields[:fieldCount]
	case fields[0] == "0" && (len(extra) == 1 || slices.Equal(extra[1:], []string{"*"})): // as in Quartz and Spring
		five = fields[1 : 1+fieldCount]
	}
	text := strings.Join(five, " ")
	switch _, err := parseUnambiguous(text); {
	case err == nil:
		withoutYear := strings.Join(fields[:fieldCount], " ")
		if _, err := parseUnambiguous(withoutYear); err == nil && withoutYear != text && slices.Equal(fields[fieldCount:], []string{"*"}) {
			return fmt.Errorf("%s, and write %q if it begins with seconds, or %q if it ends with years", problem, text, withoutYear)
		}
		return fmt.Errorf("%s, and write %q", problem, text)
	case errors.Is(err, ErrAmbiguous):
		return fmt.Errorf("%s. Even then, %w", problem, err)
	}
	return fmt.Errorf("%s, and write %s. Give weekdays by name, because Sunday is 0 here, and 1 in Quartz and EventBridge", problem, example)
}

// with returns the expression with another value in one field, in the usual upper case.
func with(fields []string, place int, value string) string {
	fields = slices.Clone(fields)
	fields[place] = value
	return strings.ToUpper(strings.Join(fields, " "))
}
