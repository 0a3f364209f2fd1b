package worker

import (
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/postrider/postrider/program/internal/service"
)

// newLogger returns a logger that writes the protocol's log lines, without credentials.
func newLogger(w io.Writer, levelName string) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(levelName)) // config has validated it
	handler := slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: renameBuiltIn})
	return service.Redacting(slog.New(handler).With("type", "log").WithGroup("fields").With("pid", os.Getpid()))
}

func renameBuiltIn(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 {
		return a
	}
	switch a.Key {
	case slog.TimeKey:
		return slog.Attr{}
	case slog.MessageKey:
		a.Key = "message"
	case slog.LevelKey:
		a.Value = slog.StringValue(strings.ToLower(a.Value.String()))
	}
	return a
}
