package webhookbroker

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
)

var (
	// headerName matches a token of RFC 9110.
	headerName = regexp.MustCompile("^[-0-9A-Za-z!#$%&'*+.^_`|~]+$")
	// ownHeader matches the headers that belong to a message, to its signature or to the connection.
	// With a fixed Idempotency-Key, a receiver would drop all messages but the first.
	ownHeader = regexp.MustCompile(`(?i)^(webhook-.*|postrider-.*|EventType(-base64)?|Content-(Type(-base64)?|Length|Encoding)|Idempotency-Key|` +
		`Host|Connection|Keep-Alive|Proxy-.*|TE|Trailer|Transfer-Encoding|Upgrade)$`)
)

// shortestHidden is the length from which errors hide a header's value. A value such as 1 is part
// of too many texts.
const shortestHidden = 6

// readHeaders reads a file with one "Name: value" in each line. No error contains a value.
func (c *credentials) readHeaders(file string) error {
	text, err := clean.ReadText(file)
	if err != nil {
		return fmt.Errorf("cannot be read: %w", err)
	}
	for i, line := range strings.Split(text, "\n") {
		if line = clean.Trim(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		name, value = http.CanonicalHeaderKey(clean.Trim(name)), clean.Trim(value)
		switch what, mend := clean.Control(value); {
		case !headerName.MatchString(name) || value == "":
			return fmt.Errorf("line %d is not a header: write Name: value", i+1)
		case ownHeader.MatchString(name):
			return fmt.Errorf("line %d: Postrider sets %s itself, or must not send it: remove the line", i+1, name)
		case what != "":
			return fmt.Errorf("line %d %s: %s", i+1, what, mend)
		}
		c.headers.Add(name, value)
		// The last word is the secret of a value such as "Token abc".
		for _, secret := range []string{value, value[strings.LastIndexByte(value, ' ')+1:]} {
			if len(secret) >= shortestHidden {
				c.secrets = append(c.secrets, secret)
			}
		}
	}
	if len(c.headers) == 0 { // perhaps it is being written
		return errors.New("has no header: write Name: value")
	}
	return nil
}
