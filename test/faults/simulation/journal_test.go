package simulation

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// journal is the clock and the log of a run: events, attempts, and what the relays print.
type journal struct {
	epoch time.Time

	writing sync.Mutex
	lines   []string
}

func (j *journal) now() time.Duration { return time.Since(j.epoch) }

func (j *journal) logf(format string, args ...any) {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.lines = append(j.lines, fmt.Sprintf("%9.3f ", j.now().Seconds())+fmt.Sprintf(format, args...))
}

func (j *journal) Write(line []byte) (int, error) {
	j.logf("%s", strings.TrimSpace(string(line)))
	return len(line), nil
}

func (j *journal) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(j, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == "stack" {
			return slog.Attr{}
		}
		return a
	}}))
}

func (j *journal) text() string {
	j.writing.Lock()
	defer j.writing.Unlock()
	return strings.Join(j.lines, "\n")
}
