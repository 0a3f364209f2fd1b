package sqlstore

import (
	"database/sql"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/headers"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// A row that cannot become a message must not stop its shard. The message fails with the reason,
// like one that its broker refuses. The tables have checks against such rows. But a program can
// ignore the checks, older tables lack them, and somebody can delete rows of a message table.

// errGoneFromLog means that the message table has lost a message to which a parked row refers.
var errGoneFromLog = errors.New("the message was deleted from the message table before it could be sent")

// row is a delivery, or the reason why the row cannot become one.
type row struct {
	storage.Delivery
	unreadable error
	dueSince   int64 // for a parked message: since when it has been due in its present state
}

// readable returns the rows as deliveries. A row that cannot become a message is a failed one.
func readable(rows []row) []storage.Delivery {
	ds := make([]storage.Delivery, len(rows))
	for i := range rows {
		d := rows[i].Delivery
		if err := rows[i].unreadable; err != nil {
			d.State, d.Error = outbox.StateFailed, fmt.Sprintf("the message cannot be sent: %v", err)
		}
		ds[i] = d
	}
	return ds
}

// checkDeliverable returns an error if a message cannot be delivered. The tables' checks may have
// let it in.
func checkDeliverable(m *outbox.Message) error {
	if m.Topic == "" {
		return errors.New("its topic is empty")
	}
	for _, field := range []struct{ name, text string }{{"topic", m.Topic}, {"key", m.Key}, {"type", m.Type}, {"content type", m.ContentType}} {
		if !utf8.ValidString(field.text) {
			return fmt.Errorf("its %s is not valid UTF-8", field.name)
		}
	}
	return nil
}

// scanRow reads a row. It returns an error only if the row is not the cause, or if the row has no
// number. Without a number, the message cannot be given up. It stores the database's time in now.
func scanRow(rows *sql.Rows, parked bool, now *int64) (row, error) {
	var (
		d                            = storage.Delivery{State: outbox.StatePending, Parked: parked}
		m                            = &d.Message
		id                           []byte
		topic, kind, content, header sql.NullString
		notBefore, expires, created  sql.NullInt64
		gone, closes                 bool
		state                        outbox.State
		dueSince                     int64
		facts                        errortext.Row
	)
	columns := []any{&d.Seq, &id, &topic, &m.Key, &kind, &m.Payload, &content, &header, &notBefore, &expires, &created, now}
	if parked {
		columns = append(columns, &d.Attempts, &gone, &state, &closes, &m.Replay, &dueSince, &d.Arrival)
		columns = append(columns, facts.Targets()...)
	}
	if err := rows.Scan(columns...); err != nil {
		return row{}, err
	}
	m.Topic, m.Type, m.ContentType = topic.String, kind.String, content.String
	m.NotBefore, m.Expires, m.CreatedAt = fromMicros(notBefore), fromMicros(expires), fromMicros(created)
	if parked {
		d.SetParked(state, &facts)
	}
	switch {
	case closes:
		d.Place = storage.PlaceKept
	case parked && state != outbox.StateScheduled:
		d.Place = storage.PlaceNone
	}
	switch {
	case d.Wait.Reason == waits.Succeeded:
		d.State = outbox.StateSent
	case state == outbox.StateDiscarded || state == outbox.StateFailed:
		d.State, d.Released = state, state == outbox.StateFailed
		return row{Delivery: d}, nil // it may have lost its content
	case gone:
		return row{d, errGoneFromLog, dueSince}, nil
	case expires.Valid && expires.Int64 <= *now:
		d.State = outbox.StateExpired
	case notBefore.Int64 > *now && !parked:
		d.State = outbox.StateScheduled
	}
	var err error
	if m.ID, err = uuid.FromBytes(id); err != nil {
		return row{d, fmt.Errorf("its id is not a UUID: %w", err), dueSince}, nil
	}
	if m.Headers, err = headers.Parse(header.String); err != nil {
		return row{d, fmt.Errorf("its headers are not a JSON object: %w", err), dueSince}, nil
	}
	return row{d, checkDeliverable(m), dueSince}, nil
}

// fromMicros returns a stored time. NULL becomes the zero time.
func fromMicros(n sql.NullInt64) time.Time {
	if !n.Valid {
		return time.Time{}
	}
	return time.UnixMicro(n.Int64).UTC()
}
