package postgres

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage/headers"
	"github.com/postrider/postrider/outbox"
)

// These constants are the indexes of a message table's columns, in the order that a LogDecoder
// expects.
const (
	LogSeq = iota
	LogTopic
	LogID
	LogKey
	LogType
	LogContentType
	LogHeaders
	LogPayload
	LogCreatedAt
	LogNotBefore
	LogExpires
	LogXid // optional
)

// LogColumns holds the names of a message table's columns, indexed by LogSeq and the constants
// after it.
var LogColumns = [...]string{"seq", "topic", "id", "key", "type", "content_type", "headers", "payload", "created_at", "not_before", "expires", "xid"}

// LogList is the SELECT list of all columns of a message table except xid.
var LogList = strings.Join(LogColumns[:LogXid], ", ")

// LogDecoder decodes a message table's rows from PostgreSQL's binary format into messages, which is
// faster than scanning each value. It interns strings that most rows share. It is not safe for
// concurrent use.
type LogDecoder struct {
	topics, types, contentTypes interner
}

// Decode fills in m from the values of a row, and returns the message's sequence number. It copies
// what it needs, so the caller may reuse values.
func (d *LogDecoder) Decode(values [][]byte, m *outbox.Message) (seq int64, err error) {
	if seq, err = BinaryNumber(values[LogSeq]); err != nil {
		return 0, fmt.Errorf("seq: %w", err)
	}
	if m.CreatedAt, err = BinaryTime(values[LogCreatedAt]); err != nil {
		return seq, fmt.Errorf("created_at of number %d: %w", seq, err)
	}
	if copy(m.ID[:], values[LogID]) != len(m.ID) {
		return seq, fmt.Errorf("id of number %d has %d bytes", seq, len(values[LogID]))
	}
	m.Topic = d.topics.string(values[LogTopic])
	m.Type = d.types.string(values[LogType])
	m.ContentType = d.contentTypes.string(values[LogContentType])
	if key := values[LogKey]; len(key) > 0 {
		m.Key = string(key)
	}
	m.Payload = append(make([]byte, 0, len(values[LogPayload])), values[LogPayload]...)
	if text := values[LogHeaders]; text != nil {
		m.Headers = Headers(string(text))
	}
	if m.NotBefore, err = BinaryTime(values[LogNotBefore]); err != nil {
		return seq, fmt.Errorf("not_before of number %d: %w", seq, err)
	}
	if m.Expires, err = BinaryTime(values[LogExpires]); err != nil {
		return seq, fmt.Errorf("expires of number %d: %w", seq, err)
	}
	return seq, nil
}

// StateAt returns the state of a new message (expired, scheduled or pending) at the time now, by
// the server's clock. If m.CreatedAt is later than now, StateAt sets it to now. The relay relies on
// that.
func StateAt(now time.Time, m *outbox.Message) outbox.State {
	if m.CreatedAt.After(now) {
		m.CreatedAt = now
	}
	switch {
	case !m.Expires.IsZero() && !m.Expires.After(now):
		return outbox.StateExpired
	case m.NotBefore.After(now):
		return outbox.StateScheduled
	default:
		return outbox.StatePending
	}
}

// BinaryNumber decodes a bigint or an xid8 from PostgreSQL's binary format. A value that is not 8
// bytes long is an error.
func BinaryNumber(value []byte) (int64, error) {
	if len(value) != 8 {
		return 0, fmt.Errorf("a number of %d bytes", len(value))
	}
	return int64(binary.BigEndian.Uint64(value)), nil
}

// y2k is the time from which PostgreSQL's timestamps count, in microseconds since 1970.
var y2k = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()

// BinaryTime decodes a timestamptz from PostgreSQL's binary format, which is microseconds since
// 2000. NULL becomes the zero time. The lowest and the highest value mean infinity (PostgreSQL's
// datatype/timestamp.h), and are an error.
func BinaryTime(value []byte) (time.Time, error) {
	if value == nil {
		return time.Time{}, nil
	}
	n, err := BinaryNumber(value)
	if err != nil {
		return time.Time{}, err
	}
	if n == math.MaxInt64 || n == math.MinInt64 {
		return time.Time{}, errors.New("it is infinite")
	}
	return time.UnixMicro(y2k + n).UTC(), nil
}

// SinceY2K returns t in PostgreSQL's binary timestamp format: microseconds since 2000.
func SinceY2K(t time.Time) int64 { return t.UnixMicro() - y2k }

// interner keeps one copy of each text that many messages share.
type interner struct {
	last  string
	known map[string]string
}

// maxInterned is how many texts an interner keeps. Then it starts again with none.
const maxInterned = 1000

func (n *interner) string(text []byte) string {
	if string(text) == n.last {
		return n.last
	}
	known, ok := n.known[string(text)]
	if !ok {
		if n.known == nil || len(n.known) >= maxInterned {
			n.known = make(map[string]string)
		}
		known = string(text)
		n.known[known] = known
	}
	n.last = known
	return known
}

// Nullables holds the scan targets for a message's nullable columns.
type Nullables struct {
	Headers            *string
	NotBefore, Expires *time.Time
}

// Into copies the columns that are not NULL into m.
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
func Headers(text string) map[string]string {
	parsed, err := headers.Parse(text)
	if err != nil {
		return map[string]string{"": text} // the table refuses such a text
	}
	return parsed
}
