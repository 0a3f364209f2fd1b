package pgstore

import (
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/internal/headers"
)

// Nullables holds the scan targets for a message's nullable columns. Applications do not need it.
type Nullables struct {
	Headers            *string
	NotBefore, Expires *time.Time
}

// Into copies the columns that are not NULL into m. Applications do not need it.
func (n *Nullables) Into(m *outbox.Message) {
	if n.Headers != nil {
		m.Headers = Headers(*n.Headers)
	}
	if n.NotBefore != nil {
		m.NotBefore = *n.NotBefore
	}
	if n.Expires != nil {
		m.Expires = *n.Expires
	}
}

// Headers parses a message's headers from the text of the column headers.
// Applications do not need it.
func Headers(text string) map[string]string {
	parsed, err := headers.Parse(text)
	if err != nil {
		return map[string]string{"": text} // the table refuses such a text
	}
	return parsed
}
