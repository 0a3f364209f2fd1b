package incident

import (
	"log/slog"
	"time"
)

// episode joins the outages of a destination that are at most seriesEnds apart. Each success ends an
// outage, so a destination that accepts only a few messages has many short ones.
type episode struct {
	Series            // UnavailableSince is the start of the first outage. Count has the errors of those that have ended
	outages int       // how many have begun
	backAt  time.Time // when a success ended the last one, or zero
}

// repeats reports whether the episode has had more than one outage.
func (e episode) repeats() bool { return e.outages > 1 }

// justRecovered reports whether the last outage ended so recently that a new one would join the episode.
func (e episode) justRecovered(now time.Time) bool { return now.Sub(e.backAt) <= seriesEnds }

// joinEpisode records a new outage, and reports whether the log still shows the destination as
// unavailable. An alarm after other errors begins a new episode. The caller holds mu.
func (l *OutageLog) joinEpisode(destination string, s Series, now time.Time) (logged bool) {
	e := l.episodes[destination]
	newAlarm := s.Alarm && !e.Alarm
	if !e.justRecovered(now) || newAlarm {
		e = episode{Series: Series{Label: s.Label, UnavailableSince: now, Alarm: s.Alarm}}
	}
	logged = e.repeats()
	e.outages++
	e.Err, e.Last = s.Err, now
	e.backAt = time.Time{}
	l.episodes[destination] = e
	return logged
}

// Intermittent returns the destinations that have had several outages in short succession, in no order.
func (l *OutageLog) Intermittent(now time.Time) (all []Series) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, e := range l.episodes {
		current := l.errors.Of(name)
		ongoing := e.justRecovered(now) || current.Unavailable()
		if ongoing && e.repeats() && !current.lasting(now) {
			all = append(all, e.Series)
		}
	}
	return all
}

// reviewEpisodes logs the episodes with repeated outages that continue or have just ended, and forgets all episodes
// that have ended. The caller holds mu.
func (l *OutageLog) reviewEpisodes(now time.Time) {
	var ongoing, over []Series
	for name, e := range l.episodes {
		current := l.errors.Of(name)
		switch {
		case !e.justRecovered(now) && !current.Unavailable():
			delete(l.episodes, name)
			if e.repeats() && !e.backAt.IsZero() {
				e.Last = e.backAt
				over = append(over, e.Series)
			}
		case e.repeats() && !current.lasting(now) && l.publishes():
			if current.Unavailable() {
				e.Err, e.Last = current.Err, now
				e.Count += current.Count
			}
			ongoing = append(ongoing, e.Series)
		}
	}
	l.write(slog.LevelWarn, l.subject+" has been unavailable repeatedly, messages are kept and retried automatically",
		ongoing, errorAndFixOf)
	l.write(slog.LevelInfo, l.subject+" available again", over, nil)
}
