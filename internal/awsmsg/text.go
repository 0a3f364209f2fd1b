package awsmsg

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/postrider/postrider/outbox"
)

const (
	maxGroupID       = 128
	maxAttributeName = 256
)

// attributeName matches valid names of attributes:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-message-metadata.html
// https://docs.aws.amazon.com/sns/latest/dg/sns-message-attributes.html
var attributeName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)

func isAttributeName(name string) bool {
	lower := strings.ToLower(name)
	return len(name) <= maxAttributeName && attributeName.MatchString(name) &&
		!strings.HasPrefix(lower, "aws.") && !strings.HasPrefix(lower, "amazon.")
}

// remedy tells an operator what to do about text that AWS refuses.
const remedy = `set "encoding: base64" on the route`

// check returns an error if AWS refuses a character of the text. The error names the first such
// character.
func (e *encoder) check(field, s string) error {
	r := firstRefused(s)
	if r == nil {
		return nil
	}
	return fmt.Errorf("%s has %s at byte %d, which %s refuses: %s", field, r.what, r.at, e.service, remedy)
}

type refusedText struct {
	what string
	at   int
}

// firstRefused returns the first character that SQS and SNS refuse. They accept only these
// characters:
// #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html
// https://aws.amazon.com/sns/faqs/
func firstRefused(s string) *refusedText {
	for i, r := range s {
		if r >= ' ' && r != utf8.RuneError && r < 0xFFFE || r == '\n' || r == '\r' || r == '\t' || r > 0xFFFF {
			continue
		}
		if r == utf8.RuneError {
			if _, size := utf8.DecodeRuneInString(s[i:]); size > 1 {
				continue // the text contains U+FFFD itself
			}
			return &refusedText{fmt.Sprintf("byte 0x%02X, which is not UTF-8,", s[i]), i}
		}
		return &refusedText{fmt.Sprintf("the character U+%04X", r), i}
	}
	return nil
}

// GroupID returns the message's group on a FIFO queue or topic. It is the key if AWS accepts
// the key, and otherwise the hash of the key. Without a key it is the message's id.
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessage.html
// https://docs.aws.amazon.com/sns/latest/api/API_PublishBatchRequestEntry.html
func GroupID(m *outbox.Message) string {
	if m.Key == "" {
		return m.ID.String()
	}
	return asGroupID(m.Key)
}

// asGroupID returns the text if AWS accepts it as a message group, and otherwise its hash.
func asGroupID(text string) string {
	fits := text != "" && len(text) <= maxGroupID && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
	if fits {
		return text
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
