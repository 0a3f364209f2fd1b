package config

import (
	"errors"
	"io/fs"

	"github.com/postrider/postrider/internal/text/clean"
)

// secretFile returns the only line of a file. what names its content.
func (l *loader) secretFile(v value, name, what string) (string, bool) {
	text, err := l.in.readSecret(name)
	switch _, unreadable := errors.AsType[*fs.PathError](err); {
	case err == nil:
		return text, true
	case unreadable:
		l.bad(v, quote(v.shown)+": "+reason(err), "name a file that can be read")
	case errors.Is(err, clean.ErrTooLarge):
		l.bad(v, quote(v.shown)+" "+err.Error(), "check that it is the right file")
	default:
		l.bad(v, quote(v.shown)+" "+err.Error(), "write only the "+what+" into it")
	}
	return "", false
}

func (in *Input) readSecret(name string) (string, error) {
	data, err := in.readFile(name)
	if err != nil {
		return "", err
	}
	return clean.Line(data)
}

// reason returns the text of a file error without the path. The caller shows the path
// itself.
func reason(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err.Error()
	}
	return err.Error()
}
