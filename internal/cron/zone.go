package cron

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for machines without zone files
)

// NotAPlaceError is the error for a name such as EST, which some take for a place's time and others for a fixed offset.
type NotAPlaceError struct {
	Name string
	// Advice has the zone to write for each meaning.
	Advice string
}

func (e *NotAPlaceError) Error() string {
	return fmt.Sprintf("time zone %q is not a place: %s", e.Name, e.Advice)
}

// abbreviations are those that the IANA database has as zones, each with a place that uses it in winter, and its hours east of UTC.
var abbreviations = map[string]struct {
	place string
	hours int
}{
	"HST": {"America/Adak", -10}, "PST8PDT": {"America/Los_Angeles", -8}, "MST": {"America/Denver", -7}, "MST7MDT": {"America/Denver", -7},
	"CST6CDT": {"America/Chicago", -6}, "EST": {"America/New_York", -5}, "EST5EDT": {"America/New_York", -5},
	"GMT": {"Europe/London", 0}, "GREENWICH": {"Europe/London", 0}, "WET": {"Europe/Lisbon", 0},
	"CET": {"Europe/Brussels", 1}, "MET": {"Europe/Brussels", 1}, "EET": {"Europe/Athens", 2},
}

// steadyPlaces keep their offset all year. The key is in hours east of UTC.
var steadyPlaces = map[int]string{
	-11: "Pacific/Pago_Pago", -10: "Pacific/Honolulu", -9: "Pacific/Gambier", -8: "Pacific/Pitcairn", -7: "America/Phoenix",
	-6: "America/Guatemala", -5: "America/Panama", -4: "America/Puerto_Rico", -3: "America/Cayenne", -2: "America/Noronha",
	-1: "Atlantic/Cape_Verde", 0: "UTC", 1: "Africa/Lagos", 2: "Africa/Johannesburg", 3: "Africa/Nairobi", 4: "Asia/Dubai",
	5: "Asia/Karachi", 6: "Asia/Dhaka", 7: "Asia/Bangkok", 8: "Asia/Singapore", 9: "Asia/Tokyo", 10: "Australia/Brisbane",
	11: "Pacific/Noumea", 12: "Pacific/Tarawa", 13: "Pacific/Tongatapu", 14: "Pacific/Kiritimati",
}

// LoadZone returns a place of the IANA database, or UTC, which is the default.
func LoadZone(name string) (*time.Location, error) {
	last := strings.ToUpper(path.Base(name)) // some file systems ignore case
	zone, err := anyZone(name)
	if err != nil || last == "LOCAL" || last == "LOCALTIME" || last == "POSIXRULES" || last == "FACTORY" { // each machine has its own
		return nil, fmt.Errorf(`time zone %q is unknown: use a name of the IANA database, such as "Europe/Berlin" or "UTC"`, name)
	}
	if meant, ok := abbreviations[last]; ok {
		return nil, &NotAPlaceError{name, fmt.Sprintf("write %q for local time with daylight saving, or %s", meant.place, allYear(meant.hours))}
	}
	if hours, err := strconv.Atoi(strings.TrimPrefix(last, "GMT")); err == nil {
		advice := "write " + allYear(-hours) // the sign of Etc/GMT+5 is the reverse of the usual one
		if hours != 0 {
			advice += ", which is what this name means, or " + allYear(hours)
		}
		return nil, &NotAPlaceError{name, advice}
	}
	return zone, nil
}

func anyZone(name string) (*time.Location, error) {
	if strings.EqualFold(name, "UTC") {
		return time.UTC, nil
	}
	return time.LoadLocation(name)
}

// allYear says what to write for a fixed offset.
func allYear(hours int) string {
	if place, ok := steadyPlaces[hours]; ok {
		return fmt.Sprintf("%q for UTC%+d all year", place, hours)
	}
	return fmt.Sprintf("the times in UTC for UTC%+d all year", hours)
}
