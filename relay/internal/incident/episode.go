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

func (i episode) repeats() bool { return i.outages > 1 }

func (i episode) justRecovered(now time.Time) bool { return now.Sub(i.backAt) <= seriesEnds }

// joinEpisode records a new outage, and reports whether the log still shows the destination as
// unavailable. An alarm after other errors begins a new incident. The caller holds mu.
func (l *OutageLog) joinEpisode(destination string, s Series, now time.Time) (logged bool) {
	i := l.episodes[destination]
	if !i.justRecovered(now) || s.Alarm && !i.Alarm {
		i = episode{Series: Series{Label: s.Label, UnavailableSince: now, Alarm: s.Alarm}}
	}
	logged = i.repeats()
	i.outages++
	i.Err, i.Last, i.backAt = s.Err, now, time.Time{}
	l.episodes[destination] = i
	return logged
}

// Intermittent returns the destinations that have had several outages in short succession, in no order.
func (l *OutageLog) Intermittent(now time.Time) (all []Series) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, i := range l.episodes {
		current := l.errors.Of(name)
		if i.repeats() && !current.lasting(now) && (i.justRecovered(now) || current.Unavailable()) {
			all = append(all, i.Series)
		}
	}
	return all
}

// reviewEpisodes logs the incidents that go on, and ends the others. The caller holds mu.
func (l *OutageLog) reviewEpisodes(now time.Time) {
	var ongoing, over []Series
	for name, i := range l.episodes {
		switch current := l.errors.Of(name); {
		case !i.justRecovered(now) && !current.Unavailable():
			delete(l.episodes, name)
			if i.repeats() && !i.backAt.IsZero() {
				i.Last = i.backAt
				over = append(over, i.Series)
			}
		case i.repeats() && !current.lasting(now) && l.publishes():
			if current.Unavailable() {
				i.Err, i.Last, i.Count = current.Err, now, i.Count+current.Count
			}
			ongoing = append(ongoing, i.Series)
		}
	}
	l.write(slog.LevelWarn, l.subject+" has been unavailable repeatedly, messages are kept and retried automatically", ongoing, errorAndFixOf)
	l.write(slog.LevelInfo, l.subject+" available again", over, nil)
}
