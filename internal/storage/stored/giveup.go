package stored

import (
	"strconv"
	"strings"
)

// GivingUp begins the error of a message that has failed, and whose give-up function is still to succeed. It is a stored
// format: never change it. The stores put it into SQL literals, and hand such an error out with its message.
const GivingUp = "its give-up function is next, after the error "

// GivingUpAfter returns that error. first is the handler's error, and latest says why the message waits.
func GivingUpAfter(first, latest string) string {
	text := GivingUp + strconv.Quote(first)
	if latest == "" || latest == first {
		return text
	}
	return text + ": " + latest
}

// CutGivingUp returns the handler's error from a text of GivingUpAfter.
func CutGivingUp(text string) (first string, found bool) {
	rest, found := strings.CutPrefix(text, GivingUp)
	if !found {
		return "", false
	}
	quoted, _ := strconv.QuotedPrefix(rest) // empty after an error
	first, err := strconv.Unquote(quoted)
	return first, err == nil
}
