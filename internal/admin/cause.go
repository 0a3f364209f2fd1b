package admin

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// causeBytes is how many bytes of a hash name a cause.
const causeBytes = 6

// mostCauseText is the maximum number of bytes of Filter.CauseText.
const mostCauseText = 120

// queuedText is the cause of messages that an operator has retried.
const queuedText = "queued by an operator"

// Cause returns a short fingerprint of the last error. Errors have the same Cause if they have the same
// class, and their texts differ only in ids, numbers, email addresses and the values that violate a key
// constraint. All messages with Queued set have the same Cause, whatever their last error was.
func (s *Standing) Cause() string {
	reason := s.Class + "\n" + withoutValues(s.Error)
	if s.Queued {
		reason = queuedText
	}
	sum := sha256.Sum256([]byte(reason))
	return hex.EncodeToString(sum[:causeBytes])
}

// statesWithErrors are the states in which a message can have an error. A pending one has it while a relay
// has postponed it, and is then parked, too.
var statesWithErrors = slices.Concat([]outbox.State{outbox.StatePending}, parkedStates)

// noCause is the Cause of messages without an error.
var noCause = new(Standing).Cause()

// needsError reports whether the filter rules out all messages that were never attempted or postponed.
func (f *Filter) needsError() bool { return f.Error != "" || f.Cause != "" && f.Cause != noCause }

// setQueued sets Queued. A snoozed message may have no attempts either, but it is due later.
func (s *Standing) setQueued() {
	s.Queued = s.State == outbox.StateRetrying && s.Attempts == 0 && !s.DueAt.After(s.ChangedAt)
}

func isCause(text string) bool {
	return len(text) == 2*causeBytes && strings.Trim(text, "0123456789abcdef") == ""
}

// commonText returns pattern with the values in which a and b agree. pattern is a result of withoutValues,
// and both texts fit it. So does the result.
func commonText(pattern, a, b string) string {
	if a == b || a == pattern {
		return a
	}
	first, rest, _ := strings.Cut(pattern, "#")
	a, b = strings.TrimPrefix(a, first), strings.TrimPrefix(b, first)
	var common strings.Builder
	common.WriteString(first)
	for more := true; more; {
		var next, inA, inB string // the words after a value, and that value in each text
		if next, rest, more = strings.Cut(rest, "#"); more {
			inA, a, _ = strings.Cut(a, next)
			inB, b, _ = strings.Cut(b, next)
		} else {
			inA, inB = strings.TrimSuffix(a, next), strings.TrimSuffix(b, next)
		}
		if inA != inB {
			inA = "#"
		}
		common.WriteString(inA)
		common.WriteString(next)
	}
	return common.String()
}

// groupText is like withoutValues, but keeps an HTTP status that is followed by its name. All errors
// of a cause have that name, and so the same status.
func groupText(text string) string {
	before, after, _ := strings.Cut(text, stored.Answered)
	if len(after) < 5 || strings.Trim(after[:3], "0123456789") != "" || after[3] != ' ' || after[4] < 'A' || after[4] > 'Z' {
		return withoutValues(text)
	}
	return withoutValues(before) + stored.Answered + after[:3] + withoutValues(after[3:])
}

// valuePatterns find values that need not contain a digit. Their groups are the text around the value.
// Most errors lack the marker, which spares them the slower pattern.
var valuePatterns = []struct {
	marker  string
	pattern *regexp.Regexp
}{
	{"@", emailAddress},
	{"%40", emailAddress},
	{")=(", regexp.MustCompile(`(\)=\().*?(\) (?:already exists|is not present|is still referenced))`)}, // PostgreSQL
	{"Duplicate entry", regexp.MustCompile(`(Duplicate entry ').*?(' for key)`)},                        // MySQL
}

// emailAddress also matches a URL's user and host from their "://", which tells them apart.
var emailAddress = regexp.MustCompile(`://[^\s/@"?]*@|[\pL\pN._%+-]+(?:'[\pL\pN._%+-]+)*(?:@|%40)[\pL\pN-]+(?:\.[\pL\pN-]+)*`)

// withoutValues replaces what differs from message to message by "#".
func withoutValues(text string) string {
	for _, v := range valuePatterns {
		if !strings.Contains(text, v.marker) {
			continue
		}
		text = v.pattern.ReplaceAllStringFunc(text, func(found string) string {
			if strings.HasPrefix(found, "://") { // another host is another cause
				return found
			}
			return v.pattern.ReplaceAllString(found, "${1}#${2}")
		})
	}
	return withoutNumbers(text)
}

// withoutNumbers replaces the numbers and ids in a text by "#".
func withoutNumbers(text string) string {
	inWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '.' }
	var b strings.Builder
	b.Grow(len(text))
	for {
		start := strings.IndexFunc(text, inWord)
		if start < 0 {
			b.WriteString(text)
			return b.String()
		}
		b.WriteString(text[:start])
		text = text[start:]
		end := strings.IndexFunc(text, func(r rune) bool { return !inWord(r) })
		if end < 0 {
			end = len(text)
		}
		writeWord(&b, text[:end])
		text = text[end:]
	}
}

// writeWord writes a word that may have several parts, such as orders.eu-4711 or a UUID. It
// replaces everything from the first part that looks like an id to the last one.
func writeWord(b *strings.Builder, word string) {
	if !hasDigit(word) {
		b.WriteString(word)
		return
	}
	first, last, at := len(word), 0, 0
	for part := range strings.SplitSeq(strings.ReplaceAll(word, ".", "-"), "-") {
		// A part of a hexadecimal id may have only letters, by chance.
		if hasDigit(part) || len(part) >= 8 && strings.Trim(part, "abcdefABCDEF") == "" {
			first, last = min(first, at), at+len(part)
		}
		at += len(part) + 1
	}
	b.WriteString(word[:first])
	b.WriteByte('#')
	b.WriteString(word[last:])
}

func hasDigit(text string) bool { return strings.ContainsFunc(text, unicode.IsDigit) }

var (
	// errorSource is the package that an error names first.
	errorSource = regexp.MustCompile(`^[a-z]+broker: `)
	// quoted finds a text in quotation marks, also one that was cut off.
	quoted = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"?`)
	// maskedAddress finds a URL of which withoutValues has left no host, with the colon after it.
	maskedAddress = regexp.MustCompile(`\b[a-z]+://[\[\]#:]+(?:/\S*)?: `)
)

// Title returns a human-readable description of the group. It is what its errors have in
// common, with the reason first. For a webhook that is the HTTP status, followed by
// the response body.
func (g *Group) Title() string {
	if g.Queued {
		return queuedText
	}
	if fate := fateTexts[g.Dropped]; fate != "" {
		return fate
	}
	if g.Error == coverage.DroppedError { // a stored marker
		return "its topic was removed from the route before it was sent"
	}
	return reasonFirst(cmp.Or(g.Common, g.Error, g.Text))
}

// reasonFirst moves a webhook's answer to the front of an error.
func reasonFirst(err string) string {
	text := errorSource.ReplaceAllString(err, "")
	receiver, answer, found := stored.CutWebhookAnswer(text)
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

// causeText returns the cause of an error in a few words. The audit keeps them for long. So they lack
// what the error quotes, because a receiver may repeat the payload.
func causeText(err string) string {
	text := groupText(quoted.ReplaceAllString(err, `"…"`))
	return clean.Cut(reasonFirst(maskedAddress.ReplaceAllString(text, "")), mostCauseText)
}
