package consume

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// Log logs a consumer's errors.
type Log struct {
	*slog.Logger
	work context.Context
}

// NewLog returns a Log that adds the attributes to each line.
func NewLog(ctx context.Context, logger *slog.Logger, attrs ...any) Log {
	return Log{logger.With(attrs...), context.WithoutCancel(ctx)}
}

// Trouble logs an error of the broker with its class.
func (l Log) Trouble(msg string, err error, attrs ...any) {
	fix := "if this persists, check the service that the error names"
	if outbox.IsAlarm(err) {
		fix = "this is unlikely to recover automatically: check the configuration, credentials or permissions that the error names"
	}
	l.ErrorContext(l.work, msg, append(attrs, "class", outbox.ClassOf(err).String(), "alarm", outbox.IsAlarm(err), "error", err, "fix", fix)...)
}

// Failure logs an error of a handler.
func (l Log) Failure(msg string, m outbox.Message, err error, attrs ...any) {
	attrs = append(attrs, "message_id", m.ID, "type", m.Type, "permanent", outbox.ClassOf(err) == outbox.ClassPermanent, "error", err)
	attrs = append(attrs, "fix", "if this repeats, fix the cause that the error names, and redrive any dead letters")
	if p, ok := errors.AsType[*inbox.PanicError](err); ok {
		attrs = append(attrs, "stack", string(p.Stack))
	}
	l.ErrorContext(l.work, msg, attrs...)
}

// maxErrorText is the largest size of an error's text in a dead letter, in bytes.
const maxErrorText = 2048

// ErrorText returns the text of an error for a dead letter.
func ErrorText(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxErrorText)], "\uFFFD")
}

// TroubleLog logs that a request to the broker fails again and again. It writes a line for the
// first error, then one a minute, and one when the request works again. If the trouble comes and
// goes, it writes fewer and fewer lines. It is safe for concurrent use.
type TroubleLog struct {
	Log Log
	// Fails and Works are the texts of the lines.
	Fails, Works string

	mu     sync.Mutex
	since  time.Time     // the first error since the last success; zero: there is none
	logged bool          // the log has a line about an error since then
	last   time.Time     // the last line about an error
	alarm  bool          // that line was about something that an operator must correct
	pause  time.Duration // the shortest time from that line to one with news
}

// Failed notes an error.
func (t *TroubleLog) Failed(err error, attrs ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if t.since.IsZero() {
		t.since = now
	}
	alarm := outbox.IsAlarm(err)
	news := !t.logged || alarm && !t.alarm
	switch silent := now.Sub(t.last); {
	case silent >= remindEvery:
		t.pause = time.Second
	case news && silent >= t.pause:
		t.pause *= 2
	default:
		return
	}
	t.logged, t.last, t.alarm = true, now, alarm
	if down := now.Sub(t.since); down > 0 {
		attrs = append(attrs, "for", down.Round(time.Second))
	}
	t.Log.Trouble(t.Fails, err, attrs...)
}

// Worked notes a success.
func (t *TroubleLog) Worked() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.logged {
		t.Log.InfoContext(t.Log.work, t.Works, "after", time.Since(t.since).Round(time.Millisecond))
	}
	t.since, t.logged = time.Time{}, false
}

// Receiving returns a TroubleLog for the requests that receive messages.
func (l Log) Receiving() *TroubleLog {
	return &TroubleLog{Log: l, Fails: "cannot receive; trying again", Works: "messages are received again"}
}
