package cron

import "time"

// Next returns the first time after t, or zero if there is none before the year 2100.
//
// An expression with fixed hours runs once for each reading of the zone's clock: at the first of two equal readings, and at the
// moment of a change that skips its reading. Any other one runs whenever the clock shows one of its readings.
func (s Schedule) Next(t time.Time) time.Time {
	parsed := s.parsed // its Next writes to it
	for within := t; ; {
		p := periodAt(within, s.Zone)
		after := p.reading(latest(t, p.start.Add(-time.Second)))
		if s.fixedHours && !p.start.IsZero() {
			last := p.start.Add(-time.Second)
			if left := periodAt(last, s.Zone).reading(last); t.Before(p.start) || left.After(after) {
				after = left // go on from where the clock was before it changed
			}
		}
		reading := parsed.Next(after)
		if reading.IsZero() {
			return time.Time{}
		}
		if at := latest(reading.Add(-p.offset), p.start); p.end.IsZero() || at.Before(p.end) {
			return at.UTC()
		}
		within = p.end
	}
}

// Newest returns the newest time after from that has come at now. It returns false if there is none.
func (s Schedule) Newest(from, now time.Time) (at time.Time, ok bool) {
	hasCome := func(t time.Time) bool { return !t.IsZero() && !t.After(now) }
	for step := now.Sub(from) / 2; step > time.Minute; step /= 2 { // so that a long absence takes few steps
		if hasCome(s.Next(from.Add(step))) {
			from = from.Add(step)
		}
	}
	for next := s.Next(from); hasCome(next); next = s.Next(next) {
		at, ok = next, true
	}
	return at, ok
}

// period is a time in which a zone has one offset. A zero start or end is no limit.
type period struct {
	start, end time.Time
	offset     time.Duration
}

func periodAt(t time.Time, zone *time.Location) period {
	t = t.In(zone)
	start, end := t.ZoneBounds()
	if !end.IsZero() && !end.After(t) { // beyond a zone's listed changes, ZoneBounds ends a leap year a day early
		end = end.Add(24 * time.Hour)
	}
	_, seconds := t.Zone()
	return period{start, end, time.Duration(seconds) * time.Second}
}

// reading returns what the zone's clock shows at t, as a time in UTC.
func (p period) reading(t time.Time) time.Time { return t.UTC().Add(p.offset) }

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
