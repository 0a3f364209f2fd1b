package brokerurl

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/postrider/postrider/internal/text/duration"
)

// Value returns a parameter's value, or "" if the URL does not have the parameter.
func (u *URL) Value(name string) string { return u.query.Get(name) }

// Wrong returns an error about a parameter's value. why continues the text "the URL's
// name=value".
func (u *URL) Wrong(name, why string) error {
	return fmt.Errorf("the URL's %s=%s %s", name, u.Value(name), why)
}

// Fill sets a setting from a parameter, unless the configuration has set it. It returns an
// error if both are set and differ.
func (u *URL) Fill(name string, setting *string) error {
	switch value := u.Value(name); {
	case *setting == "":
		*setting = value
	case value != "" && value != *setting:
		return u.Wrong(name, fmt.Sprintf("is not the %q of the configuration", *setting))
	}
	return nil
}

// Read parses a parameter with parse and stores the result in into. It does nothing if the URL
// does not have the parameter. want says for the error text what the value must be, such as "a
// number".
func Read[T any](u *URL, name, want string, parse func(string) (T, error), into *T) error {
	text := u.Value(name)
	if text == "" {
		return nil
	}
	value, err := parse(text)
	if err != nil {
		return u.Wrong(name, "is not "+want)
	}
	*into = value
	return nil
}

var errNotPositive = errors.New("not above 0")

// Count parses a whole number above 0.
func Count(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err == nil && n <= 0 {
		err = errNotPositive
	}
	return n, err
}

// Duration parses a duration above 0, such as 500ms.
func Duration(text string) (time.Duration, error) {
	d, err := duration.ParseLenient(text)
	if err == nil && d <= 0 {
		err = errNotPositive
	}
	return d, err
}
