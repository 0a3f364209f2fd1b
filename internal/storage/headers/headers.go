// Package headers parses headers that a database stores as JSON.
package headers

import (
	"encoding/json"
	"errors"
)

// text is a string, or the JSON text of another value.
type text string

// UnmarshalJSON accepts any valid JSON.
func (t *text) UnmarshalJSON(value []byte) error {
	var s string
	if value[0] != '"' || json.Unmarshal(value, &s) != nil {
		s = string(value)
	}
	*t = text(s)
	return nil
}

// Parse parses a JSON object. Anybody who writes SQL can store any JSON there, so Parse accepts
// values of every type. A value that is not a string becomes its JSON text. Parse returns an
// error if the text is not JSON or not an object.
func Parse(s string) (map[string]string, error) {
	if s == "{}" {
		return nil, nil
	}
	var plain map[string]string
	if json.Unmarshal([]byte(s), &plain) == nil && plain != nil && !hasEmpty(plain) {
		return plain, nil // the usual case, and faster
	}
	var values map[string]text
	if err := json.Unmarshal([]byte(s), &values); err != nil {
		return nil, err
	}
	if values == nil {
		return nil, errors.New("null is not a JSON object")
	}
	headers := make(map[string]string, len(values))
	for name, value := range values {
		headers[name] = string(value)
	}
	return headers, nil
}

// hasEmpty reports whether a value is empty. It may have been a null.
func hasEmpty(headers map[string]string) bool {
	for _, value := range headers {
		if value == "" {
			return true
		}
	}
	return false
}
