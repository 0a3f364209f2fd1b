package incident

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// OutageLog logs when destinations of a route become unavailable and when they recover. During an outage, it logs a
// reminder every minute. It also logs errors that affect only some messages.
type OutageLog struct {
	log       *slog.Logger
	subject   string
	errors    *DestinationErrors
	publishes func() bool

	mu          sync.Mutex
	gone, back  []Series           // outages that have begun or ended, and are not logged yet
	gatherUntil time.Time          // new entries are not logged before this time
	remindAt    time.Time          // when the next reminder is due; zero: none is planned
	quietUntil  time.Time          // a rate limit is not logged again before this time
	episodes    map[string]episode // by destination
	rejections  rejections
	timer       *time.Timer
	closed      bool
}

// NewOutageLog returns a log that calls destinations by subject, such as "handler", and also records
// their outages in errors. publishes reports whether this relay publishes on the route.
func NewOutageLog(log *slog.Logger, subject string, errors *DestinationErrors, publishes func() bool) *OutageLog {
	return &OutageLog{log: log, subject: subject, errors: errors, publishes: publishes, episodes: map[string]episode{}}
}

// Begin records that a destination has become unavailable because of an error.
func (l *OutageLog) Begin(destination string, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.errors.begin(destination, err, now)
	switch {
	case !s.throttled:
		alreadyLogged := l.joinEpisode(destination, s, now)
		if alreadyLogged {
			break
		}
		// A recovery that is not logged yet is over. Its line would come last, and be untrue.
		same := func(other Series) bool { return other.Label == s.Label }
		l.back = slices.DeleteFunc(l.back, same)
		l.gone = append(slices.DeleteFunc(l.gone, same), s)
	case !now.Before(l.quietUntil):
		l.quietUntil = now.Add(RemindEvery)
		l.write(slog.LevelWarn, l.subject+" limits the rate, so the relay slows down", []Series{s}, rateLimitOf)
	}
	if l.remindAt.IsZero() {
		l.remindAt = now.Add(RemindEvery)
	}
	l.writeNews(now)
}

// End records that a destination has recovered. After repeated outages, the recovery is logged only once it has
// lasted. The end of a brief rate limit is not logged.
func (l *OutageLog) End(destination string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.errors.End(destination)
	if s.onlyThrottled(now) {
		return
	}
	if e, ok := l.episodes[destination]; ok {
		e.Count += s.Count
		e.backAt = now
		l.episodes[destination] = e
		if e.repeats() {
			return
		}
	}
	s.Last = now
	l.back = append(l.back, s)
	l.rejections.outageEnded()
	l.writeNews(now)
}

// Rejected notes an error after which a message is retried, while its destination counts as available.
func (l *OutageLog) Rejected(destination string, id uuid.UUID, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	admitted := l.rejections.admit(err, now)
	if admitted {
		l.rejections.add(rejection{destination: l.errors.Of(destination).Label, id: id, err: err})
		l.writeNews(now)
	}
}

// Close logs what is left, and stops the timer.
func (l *OutageLog) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.gatherUntil, l.remindAt = time.Time{}, time.Time{}
	l.writeNews(time.Now())
}

// writeNews logs what is due, and sets a timer for the rest. The caller holds mu.
func (l *OutageLog) writeNews(now time.Time) {
	if l.hasNews() && !now.Before(l.gatherUntil) {
		l.write(slog.LevelWarn, l.subject+" unavailable, messages are kept and retried automatically",
			l.gone, errorAndFixOf)
		l.write(slog.LevelInfo, l.subject+" available again", l.back, nil)
		l.rejections.write(l.log)
		if len(l.gone) > 0 || len(l.back) > 0 {
			l.gatherUntil = now.Add(CollectFor)
		}
		l.gone, l.back = nil, nil
	}
	if !l.remindAt.IsZero() && !now.Before(l.remindAt) {
		l.remind(now)
	}
	l.setTimer(now)
}

func (l *OutageLog) hasNews() bool {
	return len(l.gone) > 0 || len(l.back) > 0 || len(l.rejections.unlogged) > 0
}

// setTimer plans the next line, if there is one to write. The caller holds mu.
func (l *OutageLog) setTimer(now time.Time) {
	if l.timer != nil {
		l.timer.Stop()
	}
	next := l.remindAt
	if l.hasNews() && (next.IsZero() || l.gatherUntil.Before(next)) {
		next = l.gatherUntil
	}
	if next.IsZero() || l.closed {
		return
	}
	l.timer = time.AfterFunc(next.Sub(now), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.writeNews(time.Now())
	})
}

// remind logs which destinations are still unavailable, and plans the next reminder. It logs no outage while this
// relay publishes nothing on the route, because then it cannot know. The caller holds mu.
func (l *OutageLog) remind(now time.Time) {
	l.remindAt = time.Time{}
	l.reviewEpisodes(now)
	if len(l.episodes) > 0 {
		l.remindAt = now.Add(RemindEvery)
	}
	var unavailable []Series
	for _, s := range l.errors.List(now) {
		if !s.Unavailable() {
			continue
		}
		l.remindAt = now.Add(RemindEvery)
		loggedAsEpisode := !s.lasting(now) && l.episodes[s.name].repeats()
		if !s.onlyThrottled(now) && !loggedAsEpisode {
			s.Last = now
			unavailable = append(unavailable, s)
		}
	}
	if l.publishes() {
		l.write(slog.LevelWarn, l.subject+" still unavailable, messages are kept and retried automatically",
			unavailable, errorAndFixOf)
	}
}

// write writes one line about all given outages. It has the details of the longest one.
// explain returns further attributes, and may be nil.
func (l *OutageLog) write(level slog.Level, text string, all []Series, explain func(err error, alarm bool) []any) {
	if len(all) == 0 {
		return
	}
	longest := slices.MinFunc(all, func(a, b Series) int {
		return cmp.Or(a.UnavailableSince.Compare(b.UnavailableSince), cmp.Compare(a.Label, b.Label))
	})
	var attrs []any
	if longest.Label != "" {
		attrs = append(attrs, "destination", longest.Label)
	}
	if len(all) > 1 {
		attrs = append(attrs, "destinations", len(all))
	}
	if down := longest.Last.Sub(longest.UnavailableSince); down > 0 {
		attrs = append(attrs, "down", down.Round(time.Millisecond), "errors", longest.Count)
	}
	if explain != nil {
		alarm := slices.ContainsFunc(all, func(s Series) bool { return outbox.IsAlarm(s.Err) })
		attrs = append(attrs, explain(longest.Err, alarm)...)
	}
	l.log.Log(context.Background(), level, text, attrs...)
}

// errorOf returns the log attributes of an error, without advice.
func errorOf(err error, alarm bool) []any {
	return []any{"alarm", alarm, "error", clean.ErrorText(err)}
}

// rateLimitOf returns the log attributes of a "too many requests" error, with advice.
func rateLimitOf(err error, alarm bool) []any {
	return append(errorOf(err, alarm), "fix", fixRateLimit)
}

// errorAndFixOf returns the log attributes of an error, with the advice for an alarm or for an ordinary outage.
func errorAndFixOf(err error, alarm bool) []any {
	fix := fixOutage
	if alarm {
		fix = fixAlarm
	}
	return append(errorOf(err, alarm), "fix", fix)
}

// rejection is an error that affects a message, but not its whole destination.
type rejection struct {
	destination string
	id          uuid.UUID
	err         error
}

// rejections selects one example a minute for the log. Errors that need an operator have their own
// limit, so that others cannot hide them. The mutex of the OutageLog guards it.
type rejections struct {
	unlogged             []rejection
	nextAlarm, nextPlain time.Time // when the next error of each kind may be logged
}

// admit reports whether the error gets a line. If so, no other error of its kind gets one for RemindEvery.
func (r *rejections) admit(err error, now time.Time) bool {
	next := &r.nextPlain
	if outbox.IsAlarm(err) {
		next = &r.nextAlarm
	}
	if now.Before(*next) {
		return false
	}
	*next = now.Add(RemindEvery)
	return true
}

func (r *rejections) add(example rejection) { r.unlogged = append(r.unlogged, example) }

// outageEnded admits the next alarm at once, because the recovery that is being logged suggests that all is well.
func (r *rejections) outageEnded() { r.nextAlarm = time.Time{} }

func (r *rejections) write(log *slog.Logger) {
	for _, example := range r.unlogged {
		attrs := []any{"id", example.id}
		if example.destination != "" {
			attrs = append(attrs, "destination", example.destination)
		}
		if outbox.IsAlarm(example.err) {
			log.Warn("some messages cannot be sent; they are kept and retried, and later messages of their keys wait",
				append(attrs, errorAndFixOf(example.err, true)...)...)
		} else {
			log.Info("some messages were not accepted, and are retried automatically",
				append(attrs, errorOf(example.err, false)...)...)
		}
	}
	r.unlogged = nil
}
