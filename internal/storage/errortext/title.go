package errortext

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/text/clean"
)

// mostCause is the maximum number of bytes of a Cause.
const mostCause = 120

var (
	// errorSource is the package that an error names first.
	errorSource = regexp.MustCompile(`^[a-z]+broker: `)
	// quoted finds a text in quotation marks, also one that was cut off.
	quoted = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"?`)
	// maskedAddress finds a URL of which WithoutValues has left no host, with the colon after it.
	maskedAddress = regexp.MustCompile(`\b[a-z]+://[\[\]#:]+(?:/\S*)?: `)
)

// ReasonFirst moves a webhook's answer to the front of an error.
func ReasonFirst(err string) string {
	text := errorSource.ReplaceAllString(err, "")
	receiver, answer, found := cutWebhookAnswer(text)
	if !found {
		return text
	}
	answer = quoted.ReplaceAllStringFunc(answer, unescaped)
	if receiver == "" {
		return answer
	}
	return answer + ", from " + receiver
}

// unescaped returns a quoted JSON body as the receiver wrote it, on one line. Any other body stays quoted, and
// so does one with control characters.
func unescaped(quotation string) string {
	body, err := strconv.Unquote(quotation)
	if err != nil { // the error was cut off
		body, err = strconv.Unquote(quotation + `"`)
	}
	if err != nil || !utf8.ValidString(body) {
		return quotation
	}
	body = strings.Join(strings.Fields(body), " ")
	isJSON := strings.HasPrefix(body, "{") || strings.HasPrefix(body, "[")
	if !isJSON || strings.ContainsFunc(body, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return quotation
	}
	return body
}

// Cause returns the cause of an error in a few words. The audit keeps them for long. So they lack
// what the error quotes, because a receiver may repeat the payload.
func Cause(err string) string {
	text := WithoutValuesButStatus(quoted.ReplaceAllString(err, `"…"`))
	return clean.Cut(ReasonFirst(maskedAddress.ReplaceAllString(text, "")), mostCause)
}
