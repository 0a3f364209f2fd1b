package awsmsg

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/postrider/postrider/outbox"
)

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

// tenantOf returns the value of a header, in any case. Of several spellings the exact one wins, then
// the first in byte order.
func tenantOf(m *outbox.Message, header string) string {
	if value, ok := m.Headers[header]; ok {
		return value
	}
	var first, tenant string
	for name, value := range m.Headers {
		if strings.EqualFold(name, header) && (first == "" || name < first) {
			first, tenant = name, value
		}
	}
	return tenant
}

// waves yields the first message of each group, then the second of each group, and so on.
func waves(items []item) func(yield func([]item) bool) {
	return func(yield func([]item) bool) {
		for rest := items; len(rest) > 0; {
			seen := map[string]bool{}
			var wave, later []item
			for _, it := range rest {
				if group := it.entry.GroupID; !seen[group] {
					seen[group] = true
					wave = append(wave, it)
				} else {
					later = append(later, it)
				}
			}
			if !yield(wave) {
				return
			}
			rest = later
		}
	}
}

// withoutBlocked returns the messages that may be sent. If an earlier message of the same group
// must be tried again, the later message gets its error and is not sent. A permanent failure
// does not stop later messages.
func (c *call) withoutBlocked(wave, all []item) []item {
	unsent := map[string]error{}
	for _, it := range all {
		err := c.results[it.index].Err
		if err != nil && outbox.ClassOf(err) != outbox.ClassPermanent && unsent[it.entry.GroupID] == nil {
			unsent[it.entry.GroupID] = err
		}
	}
	var free []item
	for _, it := range wave {
		if err := unsent[it.entry.GroupID]; err != nil {
			c.results[it.index].Err = outbox.Unsent(fmt.Errorf("%s: not sent, because an earlier message of its key was not: %w", c.Package, err))
			continue
		}
		free = append(free, it)
	}
	return free
}
