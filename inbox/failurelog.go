package inbox

import (
	"sync"
	"time"
)

const (
	// failureLines is how many errors of one handler are logged in a minute.
	failureLines = 10
	// repeatLines is how many of them may repeat a text. The rest is kept for new errors.
	repeatLines = 3
)

// failureLog limits the log lines about a handler's errors. It is safe for concurrent use.
type failureLog struct {
	mu      sync.Mutex
	lines   []failureLine // of the last minute, oldest first
	omitted int           // errors since the last line
}

type failureLine struct {
	at     time.Time
	text   string
	repeat bool
}

// admit reports whether an error may be logged, and how many were left out before it.
func (l *failureLog) admit(text string, now time.Time) (omitted int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.lines) > 0 && now.Sub(l.lines[0].at) >= time.Minute {
		l.lines = l.lines[1:]
	}
	repeat, repeats := false, 0
	for _, line := range l.lines {
		repeat = repeat || line.text == text
		if line.repeat {
			repeats++
		}
	}
	if len(l.lines) >= failureLines || (repeat && repeats >= repeatLines) {
		l.omitted++
		return 0, false
	}
	l.lines = append(l.lines, failureLine{now, text, repeat})
	omitted, l.omitted = l.omitted, 0
	return omitted, true
}
