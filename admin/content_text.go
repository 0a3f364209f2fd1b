package admin

import (
	"bytes"
	"encoding/json"
	"regexp"
)

// jsonEscapes finds escapes that follow each other, because one character may take two.
var jsonEscapes = regexp.MustCompile(`\\(?:u[[:xdigit:]]{4}|["\\/bfnrt])(?:\\u[[:xdigit:]]{4})*`)

// findText looks for a text in a payload, in upper or lower case. If the stored bytes lack it, it
// resolves JSON's escapes: many encoders write & or é that way. It returns the form that has the
// text, and about where. Otherwise it returns the payload and -1.
func findText(payload []byte, text string) (form []byte, at int) {
	wanted := foldCase([]byte(text))
	if at = bytes.Index(foldCase(payload), wanted); at >= 0 || bytes.IndexByte(payload, '\\') < 0 {
		return payload, at
	}
	form = jsonEscapes.ReplaceAllFunc(payload, func(escapes []byte) []byte {
		if c := escapes[1]; len(escapes) == 2 && (c == '"' || c == '/') { // the most frequent ones
			return escapes[1:]
		}
		var plain string
		_ = json.Unmarshal([]byte(`"`+string(escapes)+`"`), &plain) // the pattern finds only valid ones
		return []byte(plain)
	})
	if at = bytes.Index(foldCase(form), wanted); at < 0 {
		return payload, at
	}
	return form, at
}

// foldCase goes by way of upper case, because a letter such as Σ has two lower cases.
func foldCase(text []byte) []byte { return bytes.ToLower(bytes.ToUpper(text)) }
