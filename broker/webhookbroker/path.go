package webhookbroker

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/outbox"
)

// path is the path of a URL, which may contain values of the message.
type path struct {
	real  *destination.Template
	shown *destination.Template // without secrets, for errors and metrics
}

var pathRules = destination.Rules{Kind: "path", Check: checkPath, Character: func(rune) bool { return true }}

// checkPath refuses a way up. Some servers decode %2F before they resolve it.
func checkPath(text string) error {
	if strings.ContainsAny(text, "{}") {
		return errors.New("the path has a single brace: write {topic}, {key} or {type}")
	}
	decoded, _ := url.PathUnescape(text) // the URL was checked, and values are encoded
	parts := strings.FieldsFunc(decoded, func(r rune) bool { return r == '/' || r == '\\' || r == ';' })
	if slices.Contains(parts, "..") || slices.Contains(parts, ".") {
		return errors.New(`the path has "." or ".." as a part, which would lead to another path of the receiver`)
	}
	return nil
}

func newPath(text string) (p path, err error) {
	text = cmp.Or(text, "/")
	if p.shown, err = destination.New(brokerurl.ShownPath(text), pathRules); err == nil {
		p.real, err = destination.New(text, pathRules)
	}
	return p, err
}

// of returns a message's path, as it is sent and as it is shown.
func (p path) of(m *outbox.Message) (real, shown string, err error) {
	values := encoded(m)
	if shown, err = p.shown.Expand(values); err == nil {
		real, err = p.real.Expand(values)
	}
	return real, shown, err
}

// encoded returns the values of a message as they stand in a path.
func encoded(m *outbox.Message) *outbox.Message {
	return &outbox.Message{Topic: url.PathEscape(m.Topic), Key: url.PathEscape(m.Key), Type: url.PathEscape(m.Type)}
}
