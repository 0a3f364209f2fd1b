package service

import (
	"context"
	"io"
	"log/slog"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/program/internal/display"
)

// NewLogger returns a logger that writes to w. It removes credentials from all texts and
// errors, because libraries put URLs into their errors.
func NewLogger(w io.Writer, c config.Log) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.Level)); err != nil {
		level = slog.LevelInfo
	}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: redact}))
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: forPeople}))
}

// forPeople writes durations as the commands do. JSON keeps Go's format, which programs can parse.
func forPeople(groups []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindDuration && a.Value.Duration() > 0 {
		return slog.String(a.Key, admin.Short(a.Value.Duration()))
	}
	return redact(groups, a)
}

func redact(_ []string, a slog.Attr) slog.Attr {
	switch a.Value.Kind() {
	case slog.KindString:
		a.Value = slog.StringValue(config.Redact(a.Value.String()))
	case slog.KindDuration: // JSON would show nanoseconds
		a.Value = slog.StringValue(a.Value.Duration().String())
	case slog.KindAny:
		if err, ok := a.Value.Any().(error); ok {
			a.Value = slog.StringValue(display.OneText(err))
		}
	}
	return a
}

// Redacting returns a logger that removes credentials like that of NewLogger, and passes the records
// on to another logger.
func Redacting(to *slog.Logger) *slog.Logger { return slog.New(redacting{to.Handler()}) }

type redacting struct{ slog.Handler }

func (h redacting) Handle(ctx context.Context, r slog.Record) error {
	clean := slog.NewRecord(r.Time, r.Level, config.Redact(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		clean.AddAttrs(redactAll([]slog.Attr{a})...)
		return true
	})
	return h.Handler.Handle(ctx, clean)
}

func (h redacting) WithAttrs(attrs []slog.Attr) slog.Handler {
	return redacting{h.Handler.WithAttrs(redactAll(attrs))}
}

func (h redacting) WithGroup(name string) slog.Handler { return redacting{h.Handler.WithGroup(name)} }

func redactAll(attrs []slog.Attr) []slog.Attr {
	all := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		if a.Value = a.Value.Resolve(); a.Value.Kind() == slog.KindGroup {
			a.Value = slog.GroupValue(redactAll(a.Value.Group())...)
		}
		all[i] = redact(nil, a)
	}
	return all
}
